package replicas

import "github.com/highwater-io/highwater/internal/node/loop"

// PreviousEpoch returns the broker epoch of the previous process, or -1 if records may have been lost since (KIP-966).
func (m *Manager) PreviousEpoch() int64 { return m.opener.previousEpoch }

// SaveEpoch persists the broker epoch for the next process's PreviousEpoch.
func (m *Manager) SaveEpoch(epoch int64) { m.keptEpoch.keep(epoch) }

// MarkRecordsLost records that the disk may have lost writes, so that the next registration reports an unclean
// shutdown.
func (m *Manager) MarkRecordsLost() { m.keptEpoch.forget() }

// NeedsFence reports whether the controller could elect a replica on this broker without knowing that it lost records.
// Corruption that is still to be reported keeps a fenced broker fenced, but does not fence an active one. A full
// disk is another reason; see fullDisk.
func (m *Manager) NeedsFence(fenced bool) bool {
	return m.keptEpoch.lost.Load() || fenced && m.assigner.count() > 0 || m.fullDisk.needsFence()
}

// SlowDisk reports whether the disk is so much slower than the followers' that the broker should hand over its
// leaderships.
func (m *Manager) SlowDisk() bool { return m.slowLeader.requestsHandover() }

// RecoveryProgress describes how many of the logs found at startup are open.
func (m *Manager) RecoveryProgress() string { return m.openings.progress.String() }

// WatchLoops registers the manager's loops with w, and suspends w while a restart would repeat log recovery.
func (m *Manager) WatchLoops(w *loop.Watchdog) {
	w.Watch("broker metadata", &m.applier.activity)
	w.Watch("ISR updates", &m.alterPartition.activity)
	w.Watch("replica checkpoints", &m.checkpointer.activity)
	w.Watch("replica timers", &m.timers.activity)
	w.SuspendWhile(func() bool {
		logs, _, _ := m.openings.progress.remaining()
		return logs > 0
	})
}
