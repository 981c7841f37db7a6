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
		file: "pkg/log/logstart.go", from: "return l.dropDeleted()", to: "return nil",
		also: []sourceoverlay.Edit{{File: "pkg/log/check.go", From: " && expected > c.start", To: ""}},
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
}
