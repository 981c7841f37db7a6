package main

// tierMutants break tiered storage, backups and restores.
var tierMutants = []overlay{
	{
		name: "pin-unconfirmed", mistake: "a keeper uses a pin although a sweep began while it was written", within: 400,
		file: "internal/storage/tier/points/draft.go", from: "now == nil || now.Sweep != m.Sweep {", to: "now == nil {",
	},
	{
		name: "commit-deletes-pinned", mistake: "a commit deletes the objects that it drops, although a pin may list them", within: 200,
		file: "internal/storage/tier/archive/archiver.go", from: "if next.Sweep > 0 {", to: "if next.Sweep < 0 {",
	},
	{
		name: "collects-drafts", mistake: "a keeper deletes the objects of a point that is about to be listed", within: 1000,
		file: "internal/storage/tier/points/collect.go", from: " && number <= c.catalog.head.Sequence", to: "",
	},
	{
		name: "manifest-unlisted", mistake: "a writer trusts create-if-absent, and does not check the listing after it", within: 500,
		file: "internal/storage/tier/numbered/numbered.go", from: "err == nil && latest != sequence {", to: "err == nil && latest < sequence {",
	},
	{
		name: "evicts-early", mistake: "replicas may drop records before a manifest lists them", within: 200,
		file: "internal/storage/tier/archive/archiver.go", from: "\ta.manifest = nil\n",
		to: "\ta.manifest = nil\n\t_ = a.o.Replica(func(r exec.Archive) error { r.Uploaded(next.End); return nil })\n",
	},
	{
		name: "recovering-not-held", mistake: "an unclean leader serves before it has read the manifest", within: 200,
		file: "internal/storage/exec/partition.go", from: "m.Held = p.tiers.config.HoldRecovering &&", to: "m.Held = p.tiers.config.HoldRecovering && m.LeaderEpoch >= 10_000 &&",
	},
	{
		name: "held-without-fence", mistake: "an unclean leader serves before it has fenced its predecessor", within: 1000,
		file: "internal/storage/tier/archive/claim.go", from: "\tif err := writeManifest(ctx, a.o.Stores.Own, a.sequence+1, fenced); err != nil {",
		to: "\tif p.Restore == nil {\n\t} else if err := writeManifest(ctx, a.o.Stores.Own, a.sequence+1, fenced); err != nil {",
	},
	{
		name: "sweep-ignores-writer", mistake: "a deposed leader's sweep deletes its successor's objects", within: 1000,
		file: "internal/storage/tier/archive/sweep.go", from: "!writer.After(a.writer)", to: "writer.Claim > 0",
	},
	{
		name: "uploads-unstable", mistake: "records of open transactions are uploaded", within: 200,
		file: "internal/storage/exec/partition_archive.go", from: "Stable: p.LastStableOffset()", to: "Stable: p.core.HighWatermark()",
	},
	{
		name: "histories-not-compared", mistake: "a leader continues a manifest without comparing the leader epochs", within: 500,
		file: "internal/storage/tier/archive/claim.go", from: "\tend := min(m.End, limit)\n", to: "\tend := min(m.End, limit)\n\tepochs = nil\n",
	},
	{
		name: "backup-lacks-tombstones", mistake: "a compacted log is not uploaded again after it has removed a tombstone that the bucket lacks", within: 1000,
		file: "internal/storage/tier/archive/upload.go", from: "return lacksTombstones(m, s) || ", to: "return ",
	},
	{
		name: "evicts-unrecorded", mistake: "a replica drops segments before it has recorded the log start", within: 500,
		file: "internal/storage/tier/tierlog/log.go", from: "\tstart := l.StartOffset()\n\tif epochs := Between(l.Epochs(), start, below);",
		to: "\tstart, all := l.StartOffset(), l.Epochs()\n\tif err := l.dropLocal(below); err != nil {\n\t\treturn err\n\t}\n\tif epochs := Between(all, start, below);",
	},
	{
		name: "snapshot-lacks-retries", mistake: "a producer snapshot has only the last batch, although the earlier ones may leave the local log", within: 200,
		file: "internal/storage/log/internal/producerstate/format.go", from: "s.n > 1 && last.Last", to: "s.n > KeptBatches && last.Last",
	},
	{
		name: "snapshot-stays-lost", mistake: "recovery does not rewrite a lost producer snapshot", within: 6000,
		file: "internal/storage/log/recoverproducers.go", from: "if !intact &&", to: "if false && !intact &&",
	},
	{
		name: "evicts-unconfirmed", mistake: "a leader drops records without checking that their objects still exist", within: 200,
		file: "internal/storage/exec/partition_tiers.go", from: "min(t.bucket.confirmed, t.core.Uploaded())", to: "t.core.Uploaded()",
	},
	{
		name: "repeats-wrong-marker", mistake: "a log that continues the bucket commits an aborted transaction", within: 500,
		file: "internal/storage/exec/partition_archive.go", from: "= !t.Aborted", to: "= true",
	},
	{
		name: "restore-leaves-open", mistake: "a downloaded log keeps the transactions whose markers were not uploaded", within: 500,
		file: "internal/storage/exec/partition_archive.go", from: "if len(batches) == 0 {", to: "if len(batches) >= 0 {",
	},
}
