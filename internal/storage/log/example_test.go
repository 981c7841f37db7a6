package log_test

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
)

// An append is visible immediately, but only a flush makes it survive a host crash. The log knows no high watermark:
// the caller passes the offset below which a reader may read.
func Example() {
	disk := vfs.NewMem() // vfs.OS() is the real file system.
	orders := open(disk)

	check(orders.AssignEpoch(0)) // A new leader records its epoch before it appends.
	must(orders.AppendAsLeader(batchOf("created", "paid"), 0))
	highWatermark := must(orders.Flush())
	must(orders.AppendAsLeader(batchOf("shipped"), 0))
	fmt.Println("end", orders.EndOffset(), "flushed", orders.FlushedOffset())

	chunk := must(orders.Read(0, 1<<20, highWatermark, true))
	data := must(chunk.AppendTo(nil))
	chunk.Release() // A chunk keeps its files open until it is released.
	for len(data) > 0 {
		one, rest, _, err := batch.Next(data)
		check(err)
		for record, err := range batch.Records(one) {
			check(err)
			fmt.Println(record.Offset, string(record.Value))
		}
		data = rest
	}

	// The crash keeps 0% of the unsynced writes. Open recovers the rest.
	recovered := open(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), 0))
	fmt.Println("end after the crash", recovered.EndOffset())

	check(recovered.Close())
	check(orders.Close())
	// Output:
	// end 3 flushed 2
	// 0 created
	// 1 paid
	// end after the crash 2
}

// The owner serializes writes with its own lock, and releases it for the slow part of a flush. A flush covers only the
// records that were appended before it began, so acknowledge up to the offset that EndFlush returns.
func ExampleLog_BeginFlush() {
	var mu sync.Mutex
	orders := open(vfs.NewMem())
	produce := func(value string) {
		mu.Lock()
		defer mu.Unlock()
		must(orders.AppendAsLeader(batchOf(value), 0))
	}
	produce("created")

	mu.Lock()
	flush := must(orders.BeginFlush())
	mu.Unlock()

	produce("paid") // Other goroutines continue to append.
	syncErr := flush.Sync()

	mu.Lock()
	defer mu.Unlock()
	durable := must(orders.EndFlush(flush, syncErr)) // Pass a failure too: it makes all later writes fail.
	fmt.Println("end", orders.EndOffset(), "durable", durable)
	check(orders.Close())
	// Output: end 2 durable 1
}

// The retry of an idempotent producer appends nothing. The caller responds with the offset of the first attempt.
func ExampleLog_AppendAsLeader() {
	orders := open(vfs.NewMem())
	const producerID, producerEpoch = 7, 0
	for _, sequence := range []int32{0, 1, 1} {
		records := batch.NewBuilder(0, 0, 0).Producer(producerID, producerEpoch, sequence).Append(nil, []byte("paid")).Build()
		info := must(orders.AppendAsLeader(records, 0))
		fmt.Println("sequence", sequence, "offset", info.First, "duplicate", info.Duplicate)
	}
	check(orders.Close())
	// Output:
	// sequence 0 offset 0 duplicate false
	// sequence 1 offset 1 duplicate false
	// sequence 1 offset 1 duplicate true
}

func open(disk vfs.FS) *log.Log {
	l, _, err := log.Open(disk, "/"+log.DirName("orders", 0), log.Config{})
	check(err)
	return l
}

// batchOf builds a batch as a producer sends it. The leader's log assigns the offsets and the leader epoch.
func batchOf(values ...string) []byte {
	b := batch.NewBuilder(0, 0, 0)
	for _, value := range values {
		b.Append(nil, []byte(value))
	}
	return b.Build()
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
