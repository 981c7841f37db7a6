// Command crashlog proves that a log outlives any loss of power: it runs random histories on internal/storage/log over a disk in
// memory, and before every single change of that disk, and once each step is done, it takes the disk as a crash may
// leave it, starts again from there, and compares what is found with what must be. Some of those disks get flipped
// bits on top. `make crash-log` runs it for minutes, go test for seconds.
//
// A history is one seed: settings, steps and crashes are drawn from it, and so are the crashes of each case from
// the seed and the case's number. A failure prints the one command that plays its case again. With mutants
// (`make crash-log MUTANTS=1`) it shows that it is not blind: a sync that is left out, a checksum that is not
// looked at, an order that is turned round.
//
// After a crash, flushed records survive, also through the flush journal, and the rest is a prefix. Truncated records
// stay gone, compaction drops only superseded records, indexes and producer state match the batches, and recovery is
// idempotent. The last stable offset is right, a read_committed read gives exactly the committed records, and no
// compacted batch is still transactional. Flipped bits are reported; none are flipped in .txnindex, whose format has no
// checksum.
//
// A full run has at least 5 minutes and 200,000 cases. One history in 16 crashes at every disk operation, and the
// others at a sample of them. The run fails if it misses a kind of operation or file.
package main
