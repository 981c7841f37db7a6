package main

import sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"

// isrMutants break partitions and controllers, like sim.ISRMutants, but as source overlays.
var isrMutants = []overlay{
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
		file: "internal/storage/log/logstart.go", from: "return l.dropDeleted()", to: "return nil",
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
		file: "pkg/replication/damage.go", from: "t.To >= r.leaderCorruptBelow(ev.LeaderLog) ||", to: "true ||",
		also: []sourceoverlay.Edit{{
			File: "pkg/replication/fetch.go", From: "case !ok:",
			To: "case r.damage.Damaged && f.Offset > r.damage.QuarantineFrom: a.Diverging = EpochEnd{epoch, r.damage.QuarantineFrom}; return; case !ok:",
		}},
	},
	{
		name: "start-not-durable", mistake: "DeleteRecords does not wait for the followers' checkpoints", within: 3000,
		file: "pkg/replication/progress.go", from: " - max(fetch.LogStartPending, 0)", to: "",
	},
	{
		name: "sent-is-replicated", mistake: "a record counts as replicated when the leader has sent it", within: 300,
		file: "pkg/replication/progress.go", from: "f.end = fetch.Offset", to: "f.end = max(fetch.Offset, fetch.Sent.End)",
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
