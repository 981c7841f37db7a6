package main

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
}
