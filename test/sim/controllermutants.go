package main

import (
	sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"
	"github.com/highwater-io/highwater/test/sim/simulator"
)

// controllerMutants break the invariants of pkg/quorum/controller. The isr simulation catches them.
var controllerMutants = []overlay{
	{
		name: "committed-image", mistake: "decisions ignore the uncommitted records", within: 1000,
		file: "test/sim/simulator/isr_controller.go", from: "c.x.Handle(c.n.now(), req,",
		to: `defer func() {
			if core := c.x.Core(); core.Active() && c.n.handed != nil { core.LoseAppends(c.n.handed, core.NextOffset()) }
		}()
		c.x.Handle(c.n.now(), req,`,
	},
	{
		// The partition epoch increases with the leader epoch, so either check alone rejects such a proposal.
		name: "leader-epoch", mistake: "a proposal from an earlier leader epoch is accepted", within: 3000,
		file: "pkg/quorum/controller/alter_partition.go", from: "case leaderEpoch < p.LeaderEpoch:", to: "case false:",
		also: []sourceoverlay.Edit{{
			File: "pkg/quorum/controller/alter_partition.go", From: "case partitionEpoch < p.PartitionEpoch:", To: "case false:",
		}},
	},
	{
		name: "partition-epoch", mistake: "a proposal from an earlier partition epoch is accepted", within: 3000,
		file: "pkg/quorum/controller/alter_partition.go", from: "case partitionEpoch < p.PartitionEpoch:", to: "case false:",
	},
	{
		name: "member-epoch", mistake: "a broker joins the ISR although it has restarted since its last fetch", within: 5000,
		file: "pkg/quorum/controller/alter_partition.go", from: " || m.epoch != -1 && m.epoch != b.Epoch", to: "",
	},
	{
		name: "fenced-member", mistake: "a fenced broker joins the ISR", within: 1000,
		file: "pkg/quorum/controller/alter_partition.go", from: "!s.active(m.id) || ", to: "",
	},
	{
		name: "keep-leader-epoch", mistake: "the removal of a replica does not increase the leader epoch", within: 100,
		file: "pkg/quorum/controller/change.go", from: "r.Leader = ch.old.Leader", to: "",
	},
	{
		name: "remove-first", mistake: "a reassignment removes the old replicas before the new ones are in sync", within: 200,
		file: "pkg/quorum/controller/change.go", from: "|| missing {", to: "|| missing && !slices.ContainsFunc(target, inSync) {",
	},
	{
		name: "remove-unverified", mistake: "a reassignment removes replicas before one that stays has verified its log", within: 10000,
		file: "pkg/quorum/controller/change.go", from: "&& !ch.verified {", to: "&& len(ch.removing) == 0 {",
	},
	{
		name: "give-up-thin", mistake: "a cancellation leaves fewer than min ISR replicas with the acknowledged records", within: 3000,
		file: "pkg/quorum/controller/reassign.go", from: "ch.dropsBelowMinISR()", to: "false", disk: simulator.MachineLoss,
	},
	{
		name: "unmarked-unclean", mistake: "an unclean election does not mark the leader as recovering", within: 200,
		file: "pkg/quorum/controller/election.go", from: "ch.recovery = metadata.Recovering", to: "",
	},
	{
		name: "unclean-restart", mistake: "a broker remains eligible to lead after an unclean shutdown", within: 1000,
		file: "pkg/quorum/controller/registration.go", disk: simulator.MachineLoss,
		from: "departure(existing == nil || request.PreviousBrokerEpoch != existing.Epoch)", to: "wholeDeparture",
	},
	{
		name: "stale-session", mistake: "a heartbeat from an earlier broker epoch renews the session", within: 5000,
		file: "pkg/quorum/controller/sessions.go", from: " && s.epoch == brokerEpoch", to: "",
	},
}
