package main

import sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"

// quorumMutants break the invariants of pkg/quorum/raft, and the executor's duties to the disk.
var quorumMutants = []overlay{
	// Elections.
	{
		name: "vote-twice", mistake: "a node votes for several candidates in an epoch", within: 500,
		file: "pkg/quorum/raft/vote.go", from: "case n.state.Voted != ", to: "case false && n.state.Voted != ",
	},
	{
		name: "vote-any-log", mistake: "a node votes for a candidate whose log is behind", within: 200,
		file: "pkg/quorum/raft/vote.go", from: "!n.log.isAheadOf(m.EndOffset, m.LastEpoch)", to: "true",
	},
	{
		name: "vote-unsynced", mistake: "a vote is granted before it is fsynced", within: 100,
		file: "internal/storage/exec/quorum_vote.go",
		from: "vfs.WriteFileAtomic(fsys, filepath.Join(dir, QuorumStateFile), encodeVote(v))",
		to:   "vfs.WriteFile(fsys, filepath.Join(dir, QuorumStateFile), encodeVote(v), false)",
	},
	{
		name: "forget-vote", mistake: "a node forgets its vote in a restart", within: 100,
		file: "pkg/quorum/raft/node.go", from: "cfg.setDefaults()", to: "cfg.setDefaults(); vote.Voted = NoVote().Voted",
	},
	{
		name: "lead-again", mistake: "a leader resumes its epoch after a restart (KAFKA-10661)", within: 100,
		file: "pkg/quorum/raft/role.go", from: "n.becomeResigned(saved.Epoch, nil)", to: "n.becomeLeader([]ReplicaKey{n.cfg.Self})",
	},
	{
		name: "resigned-leads", mistake: "a leader resumes the epoch that it resigned (KAFKA-16164)", within: 200,
		file: "pkg/quorum/raft/node.go", from: "n.becomeUnattached(n.state.Epoch + 1)", to: "n.becomeLeader([]ReplicaKey{n.cfg.Self})",
	},
	{
		name: "skip-pre-vote", mistake: "a voter becomes a candidate without a pre-vote (KIP-996)", within: 1000,
		file: "pkg/quorum/raft/role.go", from: "case e.preVote && e.won():", to: "case e.preVote:",
	},
	{
		name: "no-check-quorum", mistake: "an isolated leader does not resign (KAFKA-15489)", within: 200,
		file: "pkg/quorum/raft/leader.go", from: "if needed <= 0 ||", to: "if true ||",
	},

	// Replication.
	{
		name: "commit-old-epoch", mistake: "a leader commits records of earlier epochs by counting replicas", within: 200,
		file: "pkg/quorum/raft/leader.go", from: "case replicated > l.epochStart:", to: "case replicated >= 0:",
	},
	{
		name: "minority-commit", mistake: "a leader commits with 1 voter fewer than a majority", within: 100,
		file: "pkg/quorum/raft/leader.go", from: "len(ends)-voters.Majority()", to: "len(ends)-max(voters.Majority()-1, 1)",
	},
	{
		name: "count-unflushed", mistake: "a leader counts its own unflushed records (KAFKA-10533)", within: 100,
		file: "pkg/quorum/raft/leader.go", from: "return l.log.flushed", to: "return l.log.EndOffset()",
	},
	{
		name: "count-observers", mistake: "observers count towards the majority", within: 100,
		file: "pkg/quorum/raft/leader.go", from: "slices.Sort(ends)",
		to: "for _, o := range l.progress.observers(l.timers.now, voters) { ends = append(ends, o.LogEndOffset) }; slices.Sort(ends)",
	},
	{
		name: "count-removed-leader", mistake: "a leader that has removed itself counts towards the majority", within: 1000,
		file: "pkg/quorum/raft/leader.go", from: "slices.Sort(ends)",
		to: "if !l.isVoter() { ends = append(ends, l.log.flushed) }; slices.Sort(ends)",
	},
	{
		name: "high-watermark-back", mistake: "the high watermark can decrease", within: 200,
		file: "pkg/quorum/raft/log.go", from: "max(l.highWatermark, to)", to: "to",
	},
	{
		name: "fetch-unflushed", mistake: "a follower acknowledges unflushed records", within: 100,
		file: "pkg/quorum/raft/fetcher.go", from: "f.writing() || f.log.hasUnflushed()", to: "f.writing()",
	},
	{
		name: "overlap-unflushed", mistake: "an overlapping fetch acknowledges unflushed records", within: 200,
		file: "pkg/quorum/raft/distant.go", from: "f.blocked()", to: "f.writing()",
	},
	{
		name: "log-unsynced", mistake: "a flush of the log does not fsync", within: 100,
		file: "internal/storage/exec/quorum_flushed.go", from: "f.log.Sync()", to: "error(nil)",
	},
	{
		name: "ignore-divergence", mistake: "a leader does not detect that a follower's log diverges", within: 200,
		file: "pkg/quorum/raft/leader_fetch.go", from: "diverging != nil", to: "false",
	},

	// Voter changes.
	{
		name: "two-changes", mistake: "a voter change starts before the previous one is committed", within: 1000,
		file: "pkg/quorum/raft/voter_change.go", from: "case c.busy():", to: "case false:",
		also: []sourceoverlay.Edit{{
			File: "pkg/quorum/raft/voter_change.go", From: "if timeout <= 0",
			To: `c.abort(RequestTimedOut, "superseded"); if timeout <= 0`,
		}},
	},
	{
		name: "add-uncaught", mistake: "a replica that has not caught up becomes a voter", within: 500,
		file: "pkg/quorum/raft/voter_change.go", from: "return p != nil &&", to: "return true || p != nil &&",
	},

	// Snapshots.
	{
		name: "stale-snapshot", mistake: "a follower accepts a late offer of a snapshot below its high watermark", within: 20_000,
		file: "pkg/quorum/raft/snapshot.go", from: "case id.End <= s.log.highWatermark:", to: "case false:",
		also: []sourceoverlay.Edit{{
			File: "pkg/quorum/raft/route.go", From: "switch n.state.role {",
			To: `if m, ok := r.Msg.(*FetchResponse); ok && m.Snapshot != nil {
				n.handleFetchResponse(sentFetch{to: n.state.Leader, epoch: n.state.Epoch, offset: n.log.EndOffset(), sentAt: n.timers.now}, r)
				return
			}
			switch n.state.role {`,
		}},
	},
	{
		name: "resume-elsewhere", mistake: "a download continues from another leader", within: 1000,
		file: "pkg/quorum/raft/snapshot.go", from: "if role := s.state.role;",
		to: "d.leader, d.epoch = s.state.Leader, s.state.Epoch; if role := s.state.role;",
	},
	{
		name: "install-keeps-log", mistake: "an install leaves the log unchanged", within: 200,
		file: "internal/storage/exec/quorum_snapshot.go", from: "if q.holds(fileID(id)) {", to: "if true {",
		also: []sourceoverlay.Edit{{File: "internal/storage/exec/quorum_snapshot.go", From: "err = q.log.SetStartOffset(id.End)", To: ""}},
	},
	{
		name: "trim-ahead", mistake: "the log is trimmed beyond its snapshots", within: 100,
		file: "internal/storage/exec/quorum_snapshot.go", from: "if !ok || len(q.snapshots.files) < 2",
		to: "if q.node != nil { return q.log.SetStartOffset(q.node.HighWatermark()) }; if !ok || len(q.snapshots.files) < 2",
	},
	{
		name: "snapshot-unsynced", mistake: "a snapshot is renamed into place before it is fsynced", within: 1000,
		file: "internal/storage/exec/snapshots.go", from: "err := f.Sync()", to: "var err error",
	},
	{
		name: "rotten-loaded", mistake: "a snapshot is loaded without checking its CRCs", within: 1000,
		file: "pkg/metadata/batches.go", from: "batch.Verify(raw)", to: "error(nil)",
	},
	{
		name: "serve-rotten", mistake: "a leader serves a corrupt snapshot", within: 1000,
		file: "internal/storage/exec/snapshot_sums.go", from: "if batch.UpdateCRC(0, part) !=", to: "if false && batch.UpdateCRC(0, part) !=",
	},
}
