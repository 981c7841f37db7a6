package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// retry repeats requests while coordinators load, leaders move and markers are written.
var retry = wait.Poll{Within: 90 * time.Second, Every: 50 * time.Millisecond}

// LedgerPartition is a partition that only the ledger writes to.
type LedgerPartition struct {
	Topic string
	Index int32
}

// Ledger is the expected content of some partitions. Different producers may run concurrently, but not with the ledger's
// own methods.
type Ledger struct {
	partitions []LedgerPartition
	seeds      []string
	// clients send the request versions that select each protocol.
	clients   map[TransactionProtocol]*kgo.Client
	producers []*TransactionalProducer

	mu sync.Mutex
	// committed has the keys of committed and plain records, which are unique. Every partition has all of them.
	committed map[string]bool
}

// NewLedger returns a ledger for empty partitions, each of which every transaction writes to. Call Connect next.
func NewLedger(partitions ...LedgerPartition) *Ledger {
	return &Ledger{partitions: partitions, committed: map[string]bool{}}
}

// Connect replaces the ledger's connections.
func (l *Ledger) Connect(seeds ...string) error {
	l.Close()
	l.seeds, l.clients = seeds, map[TransactionProtocol]*kgo.Client{}
	// Both also stay below the versions that need topic ids.
	for protocol, last := range map[TransactionProtocol]map[kmsg.Key]int16{
		TV1: {kmsg.Produce: 11, kmsg.AddPartitionsToTxn: 3, kmsg.TxnOffsetCommit: 4, kmsg.EndTxn: 4, kmsg.OffsetFetch: 9},
		TV2: {kmsg.Produce: 12, kmsg.TxnOffsetCommit: 5},
	} {
		versions := kversion.Stable()
		for key, version := range last {
			versions.SetMaxKeyVersion(key.Int16(), version)
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.MaxVersions(versions), kgo.MetadataMinAge(50*time.Millisecond))
		if err != nil {
			return err
		}
		l.clients[protocol] = client
	}
	return nil
}

// Close closes the ledger's connections.
func (l *Ledger) Close() {
	for _, client := range l.clients {
		client.Close()
	}
	l.clients = nil
}

func (l *Ledger) admin() *kadm.Client { return kadm.NewClient(l.clients[TV2]) }

// CheckOpen checks that the open transactions hold back the last stable offsets and their groups' offsets.
func (l *Ledger) CheckOpen(ctx context.Context) error {
	open := slices.DeleteFunc(slices.Clone(l.producers), func(p *TransactionalProducer) bool { return p.open == nil })
	if len(open) == 0 {
		return errors.New("no transaction is open")
	}
	return retry.Until(ctx, func(ctx context.Context) error {
		for _, at := range l.partitions {
			listed, err := l.admin().ListCommittedOffsets(ctx, at.Topic)
			if err != nil {
				return err
			}
			want := open[0].open.firstOffsets[at]
			for _, p := range open {
				want = min(want, p.open.firstOffsets[at])
			}
			if got, found := listed.Lookup(at.Topic, at.Index); !found || got.Err != nil || got.Offset != want {
				return fmt.Errorf("the last stable offset of %v is %+v, want %d", at, got, want)
			}
		}
		return l.checkOffsets(ctx)
	})
}

func (l *Ledger) checkOffsets(ctx context.Context) error {
	for _, p := range l.producers {
		if err := p.checkOffset(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Check checks that a read_committed consumer gets each committed record once and no other, and that the groups have the offsets
// of their last committed transactions. No transaction may be open. It returns the number of records per partition.
func (l *Ledger) Check(ctx context.Context) (int, error) {
	read, err := l.read(ctx, kgo.ReadCommitted())
	if err == nil {
		err = l.compare(read)
	}
	if err != nil {
		return 0, err
	}
	return len(l.committed), retry.Until(ctx, l.checkOffsets)
}

// AwaitCompaction waits until compaction has removed the aborted records of a topic, and no others. No transaction may be
// open, and the topic's segment.ms must be below 1 s.
func (l *Ledger) AwaitCompaction(ctx context.Context, topic string) error {
	return wait.Poll{Within: 2 * time.Minute, Every: time.Second}.Until(ctx, func(ctx context.Context) error {
		read, err := l.read(ctx, kgo.ReadUncommitted()) // its write also rolls the segment
		maps.DeleteFunc(read, func(at LedgerPartition, _ []string) bool { return at.Topic != topic })
		return errors.Join(err, l.compare(read))
	})
}

func (l *Ledger) compare(read map[LedgerPartition][]string) error {
	for at, keys := range read {
		missing := maps.Clone(l.committed)
		for _, key := range keys {
			if !missing[key] {
				return fmt.Errorf("%v has the record %q, which is aborted or repeated", at, key)
			}
			delete(missing, key)
		}
		if len(missing) > 0 {
			return fmt.Errorf("%v lacks the committed records %q", at, slices.Sorted(maps.Keys(missing)))
		}
	}
	return nil
}

// read appends a plain record to each partition, and returns the keys up to it.
func (l *Ledger) read(ctx context.Context, isolation kgo.IsolationLevel) (map[LedgerPartition][]string, error) {
	starts, last := map[string]map[int32]kgo.Offset{}, fmt.Sprint("plain ", len(l.committed))
	var records []*kgo.Record
	for _, at := range l.partitions {
		if starts[at.Topic] == nil {
			starts[at.Topic] = map[int32]kgo.Offset{}
		}
		starts[at.Topic][at.Index] = kgo.NewOffset().AtStart()
		records = append(records, &kgo.Record{Topic: at.Topic, Partition: at.Index, Key: []byte(last), Value: []byte(last)})
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(l.seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumePartitions(starts), kgo.FetchIsolationLevel(isolation))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(retry.Within))
	defer cancel()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return nil, err
	}
	l.committed[last] = true
	read := map[LedgerPartition][]string{}
	for remaining := len(l.partitions); remaining > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("%d partitions were not read up to %q: %w", remaining, last, err)
		}
		for _, r := range fetches.Records() {
			at := LedgerPartition{r.Topic, r.Partition}
			if read[at] = append(read[at], string(r.Key)); string(r.Key) == last {
				remaining--
			}
		}
	}
	return read, nil
}
