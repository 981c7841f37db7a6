package copies

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const (
	events      = "events"
	partitions  = 4
	recordBytes = 32 << 10
)

// offsets has one offset for each partition of the topic events.
type offsets [partitions]int64

// ledger has the time at which each record of the topic events was acknowledged, by partition and offset.
type ledger [partitions][]time.Time

// valueAt derives a record's value from its position, so that the records need not be kept for the comparison.
func valueAt(partition int32, offset int64) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(offset)*partitions+uint64(partition))
	value := make([]byte, recordBytes)
	_, _ = rand.NewChaCha8(seed).Read(value) // It never fails.
	return value
}

// write spreads size bytes over the partitions.
func (l *ledger) write(ctx context.Context, cl *kgo.Client, size int) {
	GinkgoHelper()
	var records []*kgo.Record
	for partition := range int32(partitions) {
		for i := range size / recordBytes / partitions {
			records = append(records, &kgo.Record{Topic: events, Partition: partition, Value: valueAt(partition, int64(len(l[partition])+i))})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(60))
	defer cancel()
	Expect(cl.ProduceSync(ctx, records...).FirstErr()).To(Succeed())
	now := time.Now()
	for _, r := range records {
		Expect(r.Offset).To(BeEquivalentTo(len(l[r.Partition])))
		l[r.Partition] = append(l[r.Partition], now)
	}
}

// endsAt returns the offsets below which all records had been acknowledged at a time.
func (l *ledger) endsAt(at time.Time) (ends offsets) {
	for partition, times := range l {
		n, _ := slices.BinarySearchFunc(times, at, time.Time.Compare)
		ends[partition] = int64(n)
	}
	return ends
}

// expectRecords reads until every partition has reached its offset in to. Each must start at its offset in from, skip
// nothing, and have the values that were written. It returns the last record below to of each partition.
func expectRecords(ctx context.Context, cl *kgo.Client, from, to offsets) (last []*kgo.Record) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(240))
	defer cancel()
	for next := from; len(last) < partitions; {
		fetches := cl.PollFetches(ctx)
		Expect(ctx.Err()).NotTo(HaveOccurred(), "read up to %v of %v", next, to)
		for r := range fetches.RecordsAll() {
			Expect(r.Offset).To(Equal(next[r.Partition]), "the next offset of partition %d", r.Partition)
			Expect(bytes.Equal(r.Value, valueAt(r.Partition, r.Offset))).To(BeTrue(), "the value at offset %d of partition %d", r.Offset, r.Partition)
			if next[r.Partition]++; next[r.Partition] == to[r.Partition] {
				last = append(last, r)
			}
		}
	}
	return last
}
