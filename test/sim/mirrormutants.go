package main

// mirrorMutants break the copying of a partition from another cluster.
var mirrorMutants = []overlay{
	{
		name: "mirror-trusts-source", mistake: "a mirror continues after an error without comparing the logs", within: 500,
		file: "pkg/mirror/align.go", from: "c.search.from >= c.search.to {", to: "c.search.from >= c.search.to || c.link.State.Copies() {",
	},
	{
		name: "mirror-skips", mistake: "a mirror that has caught up skips what the source has deleted", within: 500,
		file: "pkg/mirror/align.go", from: "case local.End == 0, state == mirrorlink.Seeding:", to: "case state.Copies():",
	},
	{
		name: "mirror-ignores-start", mistake: "a mirror compares only the ends of the logs", within: 500,
		file: "pkg/mirror/progress.go", from: "sourceStart < to {", to: "sourceStart < to && to < 0 {",
	},
	{
		name: "failback-compacted", mistake: "a failback truncates records in favour of which compaction has removed others", within: 1000,
		file: "pkg/mirror/align.go", from: " || agreed < local.CompactedBelow", to: "",
	},
	{
		name: "promotion-leaves-open", mistake: "a forced promotion ends before its abort markers are replicated", within: 500,
		file: "pkg/mirror/progress.go", from: "local.OpenTransactions == 0 && local.Replicated", to: "local.OpenTransactions == 0",
	},
}
