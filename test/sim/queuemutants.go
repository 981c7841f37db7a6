package main

// queueMutants break the share-partition and its stored state. reset-unnoticed breaks the simulator's model, and shows
// that internal/node/queues must pause a partition when a session attaches.
var queueMutants = []overlay{
	{
		name: "archived-early", mistake: "a record is archived before its dead letter is stored", within: 100,
		file: "pkg/share/partition.go",
		from: "if s.status != Available || s.deliveries > 0 {",
		to:   "if s.status == Archiving { s.status = Finished }; if s.status != Available || s.deliveries > 0 {",
	},
	{
		name: "archive-omits-record", mistake: "a write finishes a record without listing it in the archive", within: 100,
		file: "pkg/share/partition.go", from: "append(p.archived, letters...)", to: "append(p.archived, letters[1:]...)",
	},
	{
		name: "archive-not-loaded", mistake: "a new coordinator forgets the archive", within: 100,
		file: "pkg/group/share_archive.go", from: "g.shareState(id); !exists {", to: "g.shareState(id); exists {",
	},
	{
		name: "any-state-version", mistake: "the coordinator stores a state of any version", within: 100,
		file: "pkg/share/state.go", from: "next.Version == s.Version+1 &&", to: "next.Version != s.Version &&",
	},
	{
		name: "any-state-epoch", mistake: "a deposed leader can continue its successor's state", within: 200,
		file: "pkg/share/state.go", from: " && next.LeaderEpoch >= max(s.LeaderEpoch, current)", to: "",
	},
	{
		name: "delivered-unfenced", mistake: "a leader delivers before its first write is stored", within: 100,
		file: "pkg/share/partition.go", from: "p.advance()\n\tp.Pause()", to: "p.advance()\n\tp.changes++",
	},
	{
		name: "any-holder", mistake: "a member can acknowledge the record of another", within: 200,
		file: "pkg/share/acknowledge.go", from: "acquired && s.holder == holder", to: "acquired",
	},
	{
		name: "lost-session-is-free", mistake: "the delivery to a lost session does not count", within: 100,
		file: "pkg/share/acknowledge.go",
		from: "{ return s.holder == holder }",
		to:   "{ if s.holder == holder { s.deliveries-- }; return s.holder == holder }",
	},
	{
		name: "leader-change-counts", mistake: "a delivery that a leader change ends counts as an attempt", within: 300,
		file: "pkg/share/partition.go", from: "= Available, s.deliveries-1", to: "= Available, s.deliveries",
	},
	{
		name: "dropped-session-counts", mistake: "a delivery on a connection that the broker drops counts", within: 100,
		file: "pkg/share/acknowledge.go", from: "deliveries: s.deliveries - 1}", to: "deliveries: s.deliveries}",
	},
	{
		name: "state-acked-early", mistake: "a state write succeeds before its record is committed", within: 100,
		file: "pkg/group/shard_share.go",
		from: "g.offsetsWritten, reply, resp)\n}\n\n// ShareReminders",
		to:   "0, reply, resp)\n}\n\n// ShareReminders",
	},
	{
		name: "reset-unnoticed", mistake: "a leader does not check for a reset when a member attaches", within: 200,
		file: "test/sim/simulator/queue_leader.go", from: "!= joins && p.core != nil {", to: "!= joins && false {",
	},
}
