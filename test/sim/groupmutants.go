package main

// groupMutants break the group coordinator. load-to-hw breaks the simulator's model of the loop around the core, and shows
// that internal/node/coordinator must load to the log end offset.
var groupMutants = []overlay{
	{
		name: "commit-acked-early", mistake: "an offset commit is acknowledged before its record is committed", within: 200,
		file: "pkg/group/shard_offsets.go",
		from: "g.offsetsWritten, reply, resp)\n\ts.groups.settle(g)", to: "0, reply, resp)\n\ts.groups.settle(g)",
	},
	{
		name: "fetch-uncommitted", mistake: "OffsetFetch returns offsets that are not committed", within: 200,
		file: "pkg/group/shard_offsets.go", from: "written := g.offsetsWritten", to: "written := g.offsetsWritten * 0",
	},
	{
		name: "any-generation", mistake: "a classic member can commit in an old generation", within: 200,
		file: "pkg/group/classic_offsets.go",
		from: "c.current(req.MemberID, req.InstanceID, req.Generation)", to: "c.identify(req.MemberID, req.InstanceID)",
	},
	{
		name: "any-member-epoch", mistake: "a member of a consumer group can commit in an old epoch", within: 200,
		file: "pkg/group/consumer_offsets.go", from: "epoch == m.current.Epoch &&", to: "epoch <= m.current.Epoch &&",
	},
	{
		name: "unreleased-assigned", mistake: "a partition is assigned before its owner has released it", within: 200,
		file: "pkg/group/consumer_reconcile.go", from: "return owner == nil || owner == m", to: "return owner == nil || m != nil",
	},
	{
		name: "assigned-early", mistake: "SyncGroup returns an assignment before it is committed", within: 5000,
		file: "pkg/group/classic_session.go", from: "respond(g.env, g.written, m.sync,", to: "respond(g.env, 0, m.sync,",
	},
	{
		name: "upgrade-drops-owned", mistake: "a migration forgets the partitions that a cooperative member has yet to revoke", within: 2000,
		file: "pkg/group/migrate.go", from: "c.claim(c.members[old.id], owned[i])", to: "c.claim(c.members[old.id], owned[i][:0])",
	},
	{
		name: "close-drops-joins", mistake: "closing a shard leaves JoinGroup and SyncGroup requests without a reply", within: 200,
		file: "pkg/group/shard.go", from: "g.protocol.failWaiting(g, kerr.NotCoordinator)", to: "_ = kerr.NotCoordinator",
	},
	{
		name: "load-to-hw", mistake: "a new coordinator loads only up to the high watermark", within: 300,
		file: "test/sim/simulator/shard.go", from: "done = done && res.HighWatermark == r.end()", to: "",
	},
}
