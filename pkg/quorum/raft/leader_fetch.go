package raft

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// handleFetch serves a Fetch of the leader's epoch in 3 stages: it checks that the fetcher's log is a prefix of its own,
// counts the fetch offset as an acknowledgement, and responds as soon as it has something new.
func (l *leader) handleFetch(token uint64, m *FetchRequest) {
	if m.Offset < 0 || m.LastEpoch < 0 || m.LastEpoch > m.Epoch || m.MaxBytes < 0 || m.MaxWait < 0 || m.Replica.ID == l.cfg.Self.ID {
		l.rejectFetch(token, InvalidRequest)
		return
	}
	// CheckQuorum counts a fetch even if the fetcher's log has diverged.
	p := l.progress.recordContact(m.Replica, l.timers.now, l.voters.current())
	if p != nil {
		l.releaseDelayedFetch(m.Replica)
	}
	if !l.checkFetchOffset(token, m) {
		return
	}
	if p != nil {
		p.recordFetch(m.Offset, l.log.EndOffset(), l.timers.now)
		l.advanceHighWatermark()
	}
	switch {
	case l.isRemoved():
		// This fetch committed the leader's removal. It resigns in this step, which rejects the delayed fetches.
		l.delayed.add(token, m, l.timers.now)
	case l.tryCompleteFetch(token, m):
	case m.MaxWait <= 0 || len(l.delayed) >= maxDelayedFetches:
		l.out.reply(token, l.fetchResponse())
	default:
		l.delayed.add(token, m, l.timers.now.Add(min(m.MaxWait, l.cfg.FetchDelayMax)))
	}
}

// checkFetchOffset keeps LogMatching. It reports whether the fetcher can continue from its offset. If not, it responds
// with the remedy: a snapshot to install, or the point to which the fetcher must truncate.
func (l *leader) checkFetchOffset(token uint64, m *FetchRequest) bool {
	if l.log.needsSnapshot(m.Offset, m.LastEpoch) {
		l.offerSnapshot(token)
		return false
	}
	if m.Offset < l.log.StartOffset() { // The log should never be trimmed without a snapshot.
		l.rejectFetch(token, OffsetOutOfRange)
		return false
	}
	if diverging := l.log.divergence(m.Offset, m.LastEpoch); diverging != nil {
		response := l.fetchResponse()
		response.Diverging = diverging
		l.out.reply(token, response)
		return false
	}
	return true
}

func (l *leader) offerSnapshot(token uint64) {
	id, ok := l.log.IntactSnapshot()
	if !ok { // The snapshot is corrupt. The fetcher retries until the caller has written a new one.
		l.rejectFetch(token, OffsetOutOfRange)
		return
	}
	response := l.fetchResponse()
	response.Snapshot = &id
	l.out.reply(token, response)
}

// tryCompleteFetch responds if the fetcher lacks records or the current high watermark (KIP-1166).
func (l *leader) tryCompleteFetch(token uint64, m *FetchRequest) bool {
	switch {
	case m.Offset < l.log.EndOffset():
		l.out.Reads = append(l.out.Reads, Read{
			Token:          token,
			Replica:        m.Replica,
			Offset:         m.Offset,
			MaxBytes:       min(m.MaxBytes, l.cfg.FetchMaxBytes),
			StrictMaxBytes: m.StrictMaxBytes,
			Response:       l.fetchResponse(),
		})
	case m.HighWatermark < l.advertisedHighWatermark():
		l.out.reply(token, l.fetchResponse())
	default:
		return false
	}
	return true
}

// fetchResponse returns a successful response without records.
func (l *leader) fetchResponse() *FetchResponse {
	return &FetchResponse{
		Current:        l.leaderInfo(),
		HighWatermark:  l.advertisedHighWatermark(),
		LogStartOffset: l.log.StartOffset(),
	}
}

// completeDelayedFetches runs after an append or a commit. The offsets need no second check, because the log only grows.
func (l *leader) completeDelayedFetches() {
	l.delayed = slices.DeleteFunc(l.delayed, func(f delayedFetch) bool { return l.tryCompleteFetch(f.token, f.request) })
}

func (l *leader) expireDelayedFetches() {
	l.respondEmpty(func(f delayedFetch) bool { return l.timers.now >= f.deadline })
}

// releaseDelayedFetch responds to the delayed fetch of a replica that has sent another. The replica either overlaps its
// fetches or has lost its connection.
func (l *leader) releaseDelayedFetch(replica ReplicaKey) {
	l.respondEmpty(func(f delayedFetch) bool { return f.request.Replica == replica })
}

// respondEmpty completes the matching delayed fetches without records.
func (l *leader) respondEmpty(matches func(delayedFetch) bool) {
	l.delayed = slices.DeleteFunc(l.delayed, func(f delayedFetch) bool {
		if !matches(f) {
			return false
		}
		l.out.reply(f.token, l.fetchResponse())
		return true
	})
}

// handleFetchSnapshot serves one chunk of a snapshot. The leader keeps no state for a download.
func (l *leader) handleFetchSnapshot(token uint64, m *FetchSnapshotRequest) {
	switch {
	case m.MaxBytes <= 0 || m.Replica.ID == l.cfg.Self.ID:
		l.out.reply(token, l.fetchSnapshotResponse(m, InvalidRequest))
	case m.Snapshot.End <= 0: // Each voter has its own bootstrap checkpoint, which is never replicated.
		l.out.reply(token, l.fetchSnapshotResponse(m, SnapshotNotFound))
	case m.Position < 0:
		l.out.reply(token, l.fetchSnapshotResponse(m, PositionOutOfRange))
	default:
		// CheckQuorum counts this request, because a replica sends no Fetch during a download (KAFKA-15489).
		l.progress.recordContact(m.Replica, l.timers.now, l.voters.current())
		l.out.SnapshotReads = append(l.out.SnapshotReads, SnapshotRead{
			Token:    token,
			Replica:  m.Replica,
			MaxBytes: min(m.MaxBytes, l.cfg.FetchMaxBytes),
			Response: l.fetchSnapshotResponse(m, None),
		})
	}
}

// maxDelayedFetches limits the waiting fetches. Any further fetch gets an empty response immediately.
const maxDelayedFetches = 4096

// delayedFetches wait for new records or a higher high watermark, in order of arrival. Kafka calls this the purgatory.
type delayedFetches []delayedFetch

type delayedFetch struct {
	token    uint64
	request  *FetchRequest
	deadline ident.Instant
}

func (d *delayedFetches) add(token uint64, m *FetchRequest, deadline ident.Instant) {
	*d = append(*d, delayedFetch{token: token, request: m, deadline: deadline})
}

func (d *delayedFetches) deadline() ident.Instant {
	next := ident.Never
	for _, f := range *d {
		next = min(next, f.deadline)
	}
	return next
}
