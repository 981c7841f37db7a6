package tiering

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Report describes the bucket and the partitions that the broker uploads. It makes no request to the store.
func (s *Service) Report() nodeapi.TieringReport {
	backedUp := s.keeper.backedUp.Load()
	report := nodeapi.TieringReport{MetadataBackupAtMs: s.o.byCurrentClock(backedUp.atMs, backedUp.at)}
	if s.o.isKeeper(s.image.Load().Image) {
		report.MetadataBackup = s.keeper.backupProblem.Load()
		report.RestorePoints = s.points.report(s.image.Load().Image)
	}
	report.CreatesPoints = s.o.Config.BackupKeepMillis > 0
	report.DeletionsRejected = s.deletions.rejectedRecently()
	s.mu.RLock()
	report.Checked, report.Bucket = s.checked, s.problem
	s.mu.RUnlock()
	for _, p := range s.all() {
		status := p.status.Load()
		if status == nil || !status.Active || p.generation != s.generation.Load() {
			continue
		}
		entry := nodeapi.TieredPartition{
			TopicID: p.id.Topic, Index: p.id.Index, LeaderEpoch: p.epoch, Tiered: status.Tiered, UploadedEnd: status.UploadedEnd,
			RemoteBytes: status.RemoteBytes, Restoring: status.Restoring,
			CompleteAtMs: s.o.byCurrentClock(status.CompleteAtMs, status.CompleteAt),
			Missing:      archive.Describe(p.topic, p.id.Index, status.Missing...),
		}
		if history, known := p.archiver.History(); known {
			deleted := history.RecentlyDeletedByForeign(s.o.Clock.WallMillis())
			entry.DeletedByNewerState = archive.Describe(p.topic, p.id.Index, deleted...)
		}
		var local *log.Log
		if s.o.Replicas.Archive(p.id, p.epoch, func(a exec.Archive) error { local = a.Log(); return nil }) != nil {
			continue
		}
		entry.PendingBytes = local.BytesFrom(status.UploadedEnd)
		if s.o.Clock.Now() >= status.OverdueAt {
			entry.Behind = &status.Problem
			// A request that hangs, or was never made, has produced no error of its own.
			if reason := status.Problem.Reason; report.Bucket != nil && (reason == nodeapi.Backlog || reason == nodeapi.StoreUnreachable) {
				entry.Behind = report.Bucket
			} else if report.Bucket != nil && reason == nodeapi.Recovering && !status.Problem.Retrying {
				message := status.Problem.Message + ": " + report.Bucket.Message
				entry.Behind = &nodeapi.TieringProblem{Reason: reason, Message: message, Retrying: true}
			}
		}
		report.Partitions = append(report.Partitions, entry)
	}
	slices.SortFunc(report.Partitions, func(a, b nodeapi.TieredPartition) int {
		return cmp.Or(slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Index, b.Index))
	})
	// The losses are read last, so that they cover the progress that is reported.
	for _, loss := range marks.ClusterLosses(s.image.Load().Image) {
		report.RestoreLosses = append(report.RestoreLosses, loss.String())
	}
	report.NowMs = s.o.Clock.WallMillis()
	return report
}

// byCurrentClock converts a past time, which both clocks have measured, to the current wall clock. If that has been set
// back since, atMs would claim records that were written later.
func (o *Options) byCurrentClock(atMs int64, at ident.Instant) int64 {
	age := o.Clock.Now().Sub(at)
	return max(min(atMs, o.Clock.WallMillis()-age.Milliseconds()), 0)
}
