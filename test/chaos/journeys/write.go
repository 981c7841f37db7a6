package journeys

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

const (
	idleGroup   = "idle"   // commits once in each partition
	activeGroup = "active" // commits after every step

	offsetsTopic = "__consumer_offsets"
)

// batch is records by their partition.
type batch map[*partition][]*kgo.Record

// newBatch returns a few records for each partition. Their values start with fate, which explains an exposed record.
func (j *journey) newBatch(fate string, partitions []*partition) batch {
	b := batch{}
	for _, p := range partitions {
		for range 3 + j.random.IntN(10) {
			j.writes++
			r := kgo.KeyStringRecord(fmt.Sprint("r", j.writes), fmt.Sprintf("%s %d in step %d", fate, j.writes, len(j.taken)))
			if p.compacted && j.random.IntN(4) > 0 {
				r.Key = fmt.Append(nil, "k", j.random.IntN(8))
				r.Value = pick(j.random, [][]byte{r.Value, r.Value, nil})
			}
			b[p] = append(b[p], r)
		}
	}
	return b
}

func (e *env) send(producer *kgo.Client, b batch) {
	var all []*kgo.Record
	for p, records := range b {
		for _, r := range records {
			r.Topic, r.Partition = p.name, p.index
		}
		all = append(all, records...)
	}
	// An idempotent producer ignores its context while a request is in flight.
	timeout := time.AfterFunc(wait.Scaled(e.patience), producer.Close)
	defer timeout.Stop()
	err := producer.ProduceSync(e.ctx, all...).FirstErr()
	must(expect(err == nil, "producing: %w", err))
}

func (b batch) addToModel() {
	for p, records := range b {
		for _, r := range records {
			p.Records = append(p.Records, modelRecord(r))
		}
	}
}

func (j *journey) produce(b batch) {
	j.send(j.primary.kafka, b)
	b.addToModel()
}

// The fates of a transaction.
const (
	committed = "committed"
	aborted   = "aborted"
	open      = "open" // until the next transaction with its id aborts it
)

// transact runs a transaction for each of 3 fixed ids. All of them write before the first one ends.
func (j *journey) transact(fates [3]string) {
	var producers [len(fates)]*kgo.Client
	for i, fate := range fates {
		producers[i] = j.primary.newClient(kgo.TransactionalID(fmt.Sprint("app", i)), kgo.TransactionTimeout(15*time.Minute))
		defer producers[i].Close()
		must(producers[i].BeginTransaction())
		b := j.newBatch(fate, j.where(func(p *partition) bool { return p.transactional }))
		j.send(producers[i], b)
		if fate == committed {
			b.addToModel()
		}
	}
	for i, fate := range fates {
		if fate != open {
			err := producers[i].EndTransaction(j.ctx, fate == committed)
			must(expect(err == nil, "ending a transaction as %s: %w", fate, err))
		}
	}
}

// write adds records and group offsets to every partition.
func (j *journey) write() {
	j.transact([3]string{committed, aborted, pick(j.random, []string{committed, aborted})})
	j.produce(j.newBatch("plain", j.where(func(p *partition) bool { return !p.transactional })))
	j.commit(idleGroup, j.where(func(p *partition) bool { return len(p.Groups) == 0 }))
	j.commit(activeGroup, j.partitions)
}

// straddle holds the last stable offset, and so the end of the bucket, between the records and the markers of 2
// transactions. Their fates are the opposite of those in write, so a copy that applies a later marker differs.
func (j *journey) straddle() {
	j.transact([3]string{aborted, committed, open})
	j.checkAll()
}

func (j *journey) commit(group string, partitions []*partition) {
	if len(partitions) == 0 {
		return
	}
	var offsets kadm.Offsets
	for _, p := range partitions {
		p.Groups[group] = pick(j.random, p.Required()).Offset + 1
		offsets.AddOffset(p.name, p.index, p.Groups[group], -1)
	}
	j.await("a commit of "+group, func(ctx context.Context) error {
		return j.primary.admin.CommitAllOffsets(ctx, group, offsets)
	})
}
