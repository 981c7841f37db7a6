package main

// quorumMutants break the overlapping fetches of a distant voter. The quorum's other mutants are built in.
var quorumMutants = []overlay{
	{
		name: "overlap-unflushed", mistake: "an overlapping fetch acknowledges unflushed records", within: 200,
		file: "pkg/quorum/raft/distant.go", from: "n.fetchBlocked()", to: "f.writing()",
	},
}
