package main

import sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"

// transactionMutants break the transaction coordinator, transactional offsets, and transactions in partitions.
var transactionMutants = []overlay{
	{
		name: "end-acked-early", mistake: "the transaction coordinator responds before its record is committed", within: 1000,
		file: "pkg/txn/shard.go", from: "respondAfter(s, barrier, reply", to: "respondAfter(s, barrier*0, reply",
	},
	{
		name: "marker-before-prepare", mistake: "markers are sent before the Prepare record is committed", within: 1000,
		file: "pkg/txn/markers.go", from: " && s.journal.IsCommitted(s.markers[n].entry.sequence)", to: "",
	},
	{
		name: "markers-not-resent", mistake: "a new coordinator does not send the markers of prepared transactions", within: 200,
		file: "pkg/txn/load.go", from: "s.queueMarker(id, e)", to: "_ = id",
	},
	{
		name: "any-producer-epoch", mistake: "the transaction coordinator accepts an old producer epoch", within: 200,
		file: "pkg/txn/shard.go", from: "p.Epoch != e.producer.Epoch", to: "p.Epoch > e.producer.Epoch",
	},
	{
		name: "zombie-recovers", mistake: "a fenced producer can request a new epoch", within: 200,
		file: "pkg/txn/init.go", from: "case r.Current != NoProducer && r.Current != e.previous && e.admit(r.Current) != nil:", to: "case false:",
	},
	{
		name: "retry-ignores-outcome", mistake: "a repeated commit succeeds after an abort", within: 500,
		file: "pkg/txn/end.go", from: "case same && (r.Version == TV2 || commit):", to: "case r.Version == TV2 || commit:",
	},
	{
		name: "offsets-unverified", mistake: "an offset commit is accepted after a marker has overtaken its verification", within: 1000,
		file: "pkg/group/transactions.go", from: ",\n\t\tp != nil && p.lastMarker > v.markers && p.marked && p.epoch == epoch", to: "",
	},
	{
		name: "aborted-offsets-apply", mistake: "an abort marker commits the pending offsets", within: 200,
		file: "pkg/group/offsets_pending.go", from: "if commit && !list[i].superseded {", to: "if !list[i].superseded {",
	},
	{
		name: "unstable-offsets", mistake: "RequireStable ignores pending offsets", within: 200,
		file: "pkg/group/shard_offsets.go", from: "s.fetchOffsets(now, req, true, reply)", to: "s.fetchOffsets(now, req, false, reply)",
	},
	{
		name: "deposed-serves-offsets", mistake: "a deposed group coordinator serves stable offsets", within: 3000,
		file: "pkg/group/shard_offsets.go", from: "written = s.env.journal.Barrier(now.Monotonic, barrierKey)", to: "",
	},
	{
		name: "pending-load-applied", mistake: "a new group coordinator takes pending offsets for committed ones", within: 500,
		file: "pkg/group/load.go", from: "l.loadOffset(key, r.Value, producer)", to: "l.loadOffset(key, r.Value, nil)",
	},
	{
		name: "batch-unverified", mistake: "a batch is appended after a marker has overtaken its verification", within: 500,
		file: "internal/storage/exec/partition_transactions.go", from: " || producers.MarkedSince(h, v.end)", to: "",
	},
	{
		name: "aborts-not-listed", mistake: "Fetch does not list aborted transactions", within: 200,
		file: "internal/storage/exec/partition_fetch.go", from: "res.Records, res.Aborted, err =", to: "res.Records, _, err =",
	},
	{
		name: "repeated-marker-ends", mistake: "a repeated TV2 marker ends the next transaction", within: 500,
		file: "pkg/batch/marker.go", from: ", m.ProducerEpoch == producerEpoch && m.RaisesEpoch && open", to: "",
	},
	{
		name: "any-coordinator-epoch", mistake: "a partition accepts the marker of a replaced coordinator", within: 500,
		file: "pkg/batch/marker.go", from: "case m.CoordinatorEpoch < coordinatorEpoch:", to: "case false:",
	},
	{
		name: "stable-past-open", mistake: "the last stable offset ignores open transactions", within: 200,
		file: "internal/storage/log/internal/producerstate/transactions.go", from: "first := t.stableAtEnd(highWatermark)", to: "first := highWatermark",
	},
	{
		name: "abort-search-short", mistake: "a read stops listing aborts at the first marker beyond its range", within: 200,
		file: "internal/storage/log/internal/abortindex/search.go", from: "q.Complete = b.stableAfter >= q.Below", to: "q.Complete = b.lastMarker >= q.Below",
	},
	{
		name: "aborts-not-rebuilt", mistake: "recovery leaves a stale abort index empty", within: 200,
		file: "internal/storage/log/producerreplay.go", from: "err = index.Add(c)", to: "_ = c",
	},
	{
		name: "aborted-supersedes", mistake: "compaction treats aborted records as committed", within: 500,
		file: "internal/storage/log/internal/abortindex/search.go", from: "if !h.IsTransactional() {\n\t\treturn false", to: "if true {\n\t\treturn false",
	},
	{
		name: "commits-unsettled", mistake: "compaction leaves committed batches transactional, and removes their markers", within: 500,
		file: "internal/storage/log/cleantransactions.go", from: "if kept == nil || err != nil {\n\t\treturn nil, err", to: "if true {\n\t\treturn kept, err",
		also: []sourceoverlay.Edit{{File: "internal/storage/log/cleantransactions.go", From: "case h.LastOffset() < f.stats.From && h.NumRecords > 0:", To: "case false:"}},
	},
}
