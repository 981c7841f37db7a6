package main

import (
	"context"
	"flag"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// runLog runs the Go benchmarks of the log and prints a table. It asserts nothing; tests enforce the allocation bounds.
//
// The operations are:
//
//   - AppendAsLeader, AppendAsFollower: Verify a batch's checksum and write it; the leader also assigns offsets.
//     Excludes record validation.
//   - Read, LookUp: Locate up to 64 KiB, or one batch, in a 32 MB log without copying records.
//   - Recovery: Verify an entire log after a crash.
//   - Roll: Seal a segment and start the next.
//   - Send: Send a file range over loopback, with sendfile or copied through memory.
//   - FlushGroupCommit: Concurrent producers each wait for the fsync of a 1 KiB record, as with flush: Always.
func runLog(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("bench log", flag.ContinueOnError)
	write := flags.Bool("write", false, "put the table into "+benchmark.Page)
	benchtime := flags.String("benchtime", "300ms", "how long each benchmark runs")
	if err := flags.Parse(args); err != nil {
		return err
	}
	table, err := benchmark.GoBench{
		Pattern:   "^Benchmark(AppendAs|Read|LookUp|Roll|Recovery|Send|FlushGroupCommit)",
		Packages:  []string{"./internal/storage/log", "./internal/wire", "./internal/storage/exec"},
		Benchtime: *benchtime,
		Units:     []string{"ns/op", "MB/s", "records/flush", "B/op", "allocs/op"},
	}.Run(ctx)
	if err != nil {
		return err
	}
	return benchmark.Report("bench-log", *write, table.String(), nil)
}
