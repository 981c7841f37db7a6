package main

import (
	sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"
	"github.com/highwater-io/highwater/test/sim/simulator"
)

// isrMutants break the invariants of pkg/replication, and of the logs, elections and fetch streams around it.
//
// Some plausible mutants break nothing, because another rule covers them. A follower that has not reached the start of the
// leader's epoch is not caught up either, so join-at-hw omits both checks. A removed replica's late fetch has a stale leader
// epoch. The controller rejects a fenced follower that a leader proposes.
var isrMutants = []overlay{
	// The high watermark and acknowledgements.
	{
		name: "minimal-isr", mistake: "the high watermark assumes that a pending shrink succeeds and an expansion fails", within: 1000,
		file: "pkg/replication/isr.go", from: "if t.proposer.inMaximalISR(p.id) ||",
		to: "if t.partition.inISR(p.id) && (t.proposer.pending == nil || slices.Contains(t.proposer.pending.isr, p.id)) ||",
	},
	{
		name: "hw-under-min-isr", mistake: "the high watermark advances below min ISR", within: 200,
		file: "pkg/replication/leader.go", from: "if l.partition.underMinISR() {", to: "if false {",
	},
	{
		name: "ack-on-append", mistake: "acks=all completes when the leader has appended (redpanda#6018)", within: 100,
		file: "pkg/replication/produce.go", from: "completeUpTo(l.log.highWatermark,", to: "completeUpTo(l.log.ackedEnd(),",
	},
	{
		name: "ack-minimal-isr", mistake: "acks=all waits only for the ISR that a pending shrink would leave", within: 1000,
		file: "pkg/replication/produce.go", from: "l.produces.all.completeUpTo(l.log.highWatermark,",
		to: `end, pending := l.log.ackedEnd(), l.isr.proposer.pending
			for _, p := range l.isr.followers {
				if l.partition.inISR(p.id) && (pending == nil || slices.Contains(pending.isr, p.id)) {
					end = min(end, p.logEnd)
				}
			}
			l.produces.all.completeUpTo(end,`,
	},
	{
		name: "latest-too-early", mistake: "ListOffsets responds before the start of the leader epoch is committed", within: 1000,
		file: "pkg/replication/leader.go", from: "l.log.highWatermark < l.isr.epochStart", to: "false",
	},
	{
		name: "follower-serves-all", mistake: "a follower serves uncommitted records to consumers", within: 200,
		file: "pkg/replication/readreplica.go",
		from: "f.log.consumerEnd(fetch.Offset, result.HighWatermark, fetch.ReadCommitted)", to: "f.log.EndOffset()",
	},

	// Flushing.
	{
		name: "ack-before-flush", mistake: "with flush: Always, the leader commits records that it has not flushed", within: 1000,
		disk: simulator.FlushAlways,
		file: "pkg/replication/isr.go", from: "end := t.log.ackedEnd()", to: "end := t.log.EndOffset()",
	},
	{
		name: "fetch-before-flush", mistake: "with flush: Always, a follower acknowledges records that it has not flushed", within: 1000,
		disk: simulator.FlushAlways,
		file: "pkg/replication/follower.go", from: " || f.log.awaitsFlush()", to: "",
	},
	{
		name: "switch-ignored", mistake: "switching to flush: Always has no effect", within: 1000,
		disk: simulator.FlushSwitched,
		file: "pkg/replication/replica.go", from: "r.log.flushAlways == always", to: "true",
	},

	// ISR changes.
	{
		name: "join-at-hw", mistake: "a follower joins as soon as it has reached the high watermark (KAFKA-7128)", within: 3000,
		file: "pkg/replication/isr.go", from: " && p.logEnd >= t.epochStart", to: "",
		also: []sourceoverlay.Edit{{File: "pkg/replication/isr.go", From: "hasDeleted && t.caughtUp(now, p)", To: "hasDeleted"}},
	},
	{
		name: "fetch-epoch", mistake: "the leader ignores the broker epochs of fetches (KIP-903)", within: 1000,
		disk: simulator.MachineLoss,
		file: "pkg/replication/fetch.go", from: "if f.BrokerEpoch >= 0 {", to: "if false {",
		also: []sourceoverlay.Edit{
			{File: "pkg/replication/isr.go", From: "p.brokerEpoch == broker.Epoch", To: "true"},
			{File: "pkg/replication/progress.go", From: "p.brokerEpoch = fetch.BrokerEpoch", To: ""},
			{File: "pkg/replication/progress.go", From: " && ev.Fetch.BrokerEpoch == p.brokerEpoch", To: ""},
		},
	},
	{
		name: "shrink-by-answer", mistake: "a shrink takes effect with the controller's response, before the metadata", within: 5000,
		file: "pkg/replication/proposal.go", from: "case p.partition.shrinksTo(ev.NowISR):", to: "case false:",
	},
	{
		name: "unclear-is-no", mistake: "every AlterPartition error counts as a rejection", within: 3000,
		file: "pkg/replication/proposal.go", from: "return p.pending == nil\n",
		to: `if ev.Code != None && ev.Code != IneligibleReplica && ev.Code != OperationNotAttempted {
				p.pending = nil
			}
			return p.pending == nil
		`,
	},
	{ // Rare. -seed=743 catches it in the first schedule, until the simulation changes.
		name: "refusal-settles", mistake: "a rejected retry resolves a proposal whose earlier attempt can still be committed", within: 30000,
		file: "pkg/replication/proposal.go", from: "if p.pending.outcomeUnknown {", to: "if false {",
	},

	// Divergence.
	{
		name: "truncate-to-hw", mistake: "a new follower truncates to its high watermark and compares no epochs (KIP-101)", within: 1000,
		file: "pkg/replication/replica.go", from: "&r.partition, &r.repair)",
		to:   "&r.partition, &r.repair); r.follower.truncate(Truncation{To: r.log.highWatermark}, out)",
		also: []sourceoverlay.Edit{{File: "pkg/replication/follower.go", From: "epoch != ident.UnknownEpoch", To: "false"}},
	},
	{
		name: "stale-response", mistake: "a follower uses a response for another epoch or position", within: 1000,
		file: "pkg/replication/follower.go", from: "if f.expects(&ev) {", to: "if f.state == fetching {",
	},
	{
		name: "divergence-ignored", mistake: "a follower ignores a reported divergence", within: 200,
		file: "pkg/replication/follower.go", from: "f.truncateDiverged(now, ev, out)", to: "",
	},
	{
		name: "diverging-records", mistake: "a leader sends records to a follower that has diverged", within: 1000,
		file: "pkg/replication/fetch.go", from: "epoch < f.LastFetchedEpoch || end < f.Offset", to: "f.Offset > l.EndOffset()",
	},

	// Corruption.
	{
		name: "undecided-start", mistake: "a log whose oldest segment is missing starts at the next one", within: 3000,
		file: "internal/storage/log/recovermissing.go", from: "first <= start || r.cfg.StopOnCorruption", to: "true",
	},
	{
		name: "start-not-recorded", mistake: "a log removes segments before it records its new start", within: 3000,
		file: "internal/storage/log/store.go", from: "st.cfg.StopOnCorruption && !st.decided.exists || start == st.decided.offset", to: "true",
	},
	{
		name: "lost-segment-as-gap", mistake: "a missing segment of a compacted log counts as a compaction gap", within: 30000,
		file: "internal/storage/log/gaps.go", from: "return g.contiguous.offset", to: "return g.cfg.CleanOffset",
	},
	{
		name: "repair-from-leader-only", mistake: "corrupt records are copied only from the leader", within: 3000,
		file: "pkg/replication/copysearch.go", from: "if id != r.cfg.Self &&", to: "if id == r.partition.Leader && id != r.cfg.Self &&",
	},
	{
		name: "discard-intact", mistake: "a follower discards the intact records after its corrupt ones", within: 3000,
		file: "internal/storage/exec/partition_repair.go", from: "return d.To == r.log.EndOffset() })", to: "return true })",
	},
	{
		name: "discard-in-isr", mistake: "a replica discards corrupt records while it is in the ISR", within: 10000,
		file: "pkg/replication/corruption.go", from: " && f.mayDiscard()", to: "",
	},
	{
		name: "rejoin-damaged", mistake: "a corrupt replica reports that it is intact", within: 3000,
		file: "pkg/replication/corruption.go", from: "intact := ", to: "intact := !r.partition.inISR(r.self) || ",
	},

	// Unclean elections, the log and pipelining.
	{
		name: "first-live-replica", mistake: "an unclean election takes the first live replica", within: 1000,
		file: "pkg/quorum/controller/election_unclean.go", from: "logposition.Rank(candidates)", to: "",
	},
	{
		name: "elect-before-reports", mistake: "an unclean election does not wait for the positions of live replicas", within: 300,
		file: "pkg/quorum/controller/survey.go", from: "!candidates[i].Known && len(candidates) > 1", to: "false",
	},
	{
		name: "deleted-batches-stay", mistake: "a follower appends a lower epoch after the batches that it has deleted", within: 10000,
		file: "internal/storage/log/follower.go", from: "return l.dropDeleted()", to: "return nil",
		also: []sourceoverlay.Edit{{File: "internal/storage/log/check.go", From: " && expected > c.start", To: ""}},
	},
	{
		name: "damage-served", mistake: "a read skips known corruption without an error", within: 12000,
		file: "internal/storage/log/read.go", from: "d, below := v.corruptionAt(from, below)", to: "var d *Damage",
	},
	{
		name: "missed-tombstone", mistake: "a follower continues past tombstones that its leader has removed", within: 3000,
		file: "pkg/replication/follower.go", from: "case ev.MissesTombstones:", to: "case false:",
	},
	{
		name: "corrupt-leader-followed", mistake: "followers truncate to the intact prefix of a corrupt leader", within: 3000,
		file: "pkg/replication/corruption.go", from: "t.To < f.leaderCorruptBelow(ev.LeaderLog)", to: "false",
		also: []sourceoverlay.Edit{{
			File: "pkg/replication/fetch.go", From: "case r.role == Leader && f.fromFollower():",
			To: `case r.role == Leader && f.fromFollower() && r.repair.log.Corrupt && f.Offset > r.log.StartOffset()+1:
				epoch, _, _ := r.log.EpochEndOffset(f.LastFetchedEpoch)
				result.Diverging = EpochEnd{epoch, r.log.StartOffset() + 1}
				result.LogStart, result.HighWatermark = r.log.StartOffset(), r.log.highWatermark
			case r.role == Leader && f.fromFollower():`,
		}},
	},
	{
		name: "start-not-durable", mistake: "DeleteRecords does not wait for the followers' checkpoints", within: 3000,
		file: "pkg/replication/progress.go", from: " - max(f.LogStartPending, 0)", to: "",
	},
	{
		name: "sent-is-replicated", mistake: "a record counts as replicated when the leader has sent it", within: 300,
		file: "pkg/replication/progress.go", from: "p.logEnd = fetch.Offset", to: "p.logEnd = max(fetch.Offset, fetch.Sent.End)",
	},
	{
		name: "uploaded-is-replicated", mistake: "a relayed record counts as replicated when the leader has uploaded it", within: 1000,
		file: "pkg/replication/progress.go", from: "p.logEnd = fetch.Offset",
		to: "if p.logEnd = fetch.Offset; fetch.Relayed { p.logEnd = max(fetch.Offset, fetch.Sent.End) }",
	},
	{
		name: "download-unchecked", mistake: "a follower relies on the batches' own checksums for a relayed object", within: 1000,
		file: "pkg/relay/reference.go", from: "if sum != r.Checksum {", to: "if false {",
	},
	{
		name: "stream-gap", mistake: "a follower appends a response that does not start at its log end", within: 300,
		file: "pkg/kafka/fetchstream/stream.go", from: "case span.From != r.next:", to: "case false:",
	},
	{
		name: "stream-reused", mistake: "a follower uses the responses of an earlier stream", within: 1000,
		file: "pkg/kafka/fetchstream/stream.go", from: "case span.Stream != r.id:", to: "case false:",
	},
	{
		name: "stream-never-restarts", mistake: "a leader continues after records that the follower discarded", within: 1000,
		file: "pkg/kafka/fetchstream/stream.go", from: "*s = Sender{id: id}", to: "s.id = id",
	},
}
