package txn

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/batch"
)

// ledger follows the committed records of testID, which are all that survives a failover.
type ledger struct {
	h    *harness
	last *entry
	// outcomes has the decisions on the transactions of each identity.
	outcomes map[Producer][]bool
	// added has every partition that was in a transaction of an identity.
	added map[Producer][]Partition
	// stored are the identities that a record has assigned, and retired those that a later one has replaced.
	stored, retired map[Producer]bool
}

func (l *ledger) commit(records []byte) {
	for record, err := range batch.Records(records) {
		if err == nil && bytes.Equal(record.Key, barrierKey) {
			continue
		}
		var next *entry
		if err == nil {
			next, err = decodeValue(record.Value)
		}
		if err != nil {
			l.h.t.Fatalf("%v", err)
		}
		if l.last != nil {
			l.step(l.last, next)
		}
		if next.state == ongoing {
			l.added[next.producer] = append(l.added[next.producer], next.partitions()...)
		}
		l.last, l.stored[next.successor()] = next, true
	}
}

func (l *ledger) step(last, next *entry) {
	legal := true
	switch {
	case last.state == ongoing && next.state == ongoing:
		legal = next.producer == last.producer && len(sorted(slices.Concat(last.partitions(), next.partitions()))) == len(next.partitions())
	case last.state == ongoing:
		legal = next.ending() && next.producer.ID == last.producer.ID && slices.Equal(next.partitions(), last.partitions())
		l.outcomes[last.producer] = append(l.outcomes[last.producer], next.state == prepareCommit)
	case last.ending():
		// Kafka numbers each Complete state 2 above its Prepare state.
		legal = next.state == last.state+2 && slices.ContainsFunc(l.h.written, func(m Marker) bool { return matches(m, last) })
	case next.state == completeAbort && next.previous == last.producer: // an abort without partitions
		l.outcomes[last.producer] = append(l.outcomes[last.producer], abort)
	}
	if next.producer != last.producer {
		l.retired[last.producer] = true
	}
	if !legal || l.retired[next.producer] {
		l.h.t.Fatalf("%+v with %v is followed by %+v with %v", last, last.partitions(), next, next.partitions())
	}
}

func matches(m Marker, e *entry) bool {
	return e.ending() && m.Producer == e.producer && m.Commit == (e.state == prepareCommit) && slices.Equal(m.Partitions, e.partitions())
}

// Any identity that was ever granted can send any request at any time, which covers retries, delays and zombies.
func TestResponsesAndMarkersAgreeWithTheCommittedRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := newHarness(t)
		l := &ledger{h: h, outcomes: map[Producer][]bool{}, added: map[Producer][]Partition{}, stored: map[Producer]bool{}, retired: map[Producer]bool{}}
		h.onCommit, h.holdMarkers = l.commit, true
		h.settings.Level = rapid.SampledFrom([]Version{TV0, TV1, TV2}).Draw(t, "level")
		granted := []Producer{{ID: 7000, Epoch: rapid.SampledFrom([]int16{0, markerOnlyEpoch - 3, markerOnlyEpoch - 1}).Draw(t, "epoch")}}
		h.seed(empty, granted[0], TV0)

		request := func(t *rapid.T) Request {
			age := rapid.SampledFrom([]int{0, 0, 0, 1, 2}).Draw(t, "age")
			return Request{testID, granted[max(len(granted)-1-age, 0)], rapid.SampledFrom([]Version{TV0, TV2}).Draw(t, "version")}
		}
		grant := func(p *Producer, _ *kerr.Error) {
			if p == nil || slices.Contains(granted, *p) {
				return
			}
			if p.Epoch == markerOnlyEpoch || !l.stored[*p] {
				t.Fatalf("a client got %v, but the committed state is %+v", *p, l.last)
			}
			granted = append(granted, *p)
		}
		add := func(t *rapid.T) {
			r, partition := request(t), rapid.SampledFrom([]Partition{orders, payments}).Draw(t, "partition")
			fenced := l.retired[r.Producer]
			h.shard.AddPartitions(h.now, r, []Partition{partition}, func(_ *struct{}, err *kerr.Error) {
				if err == nil && (fenced || !slices.Contains(l.added[r.Producer], partition)) {
					t.Fatalf("%+v added %v; fenced: %t", r, partition, fenced)
				}
			})
		}
		end := func(t *rapid.T) {
			r, outcome := request(t), rapid.Bool().Draw(t, "commit")
			wrote := len(l.added[r.Producer]) > 0
			h.shard.End(h.now, r, outcome, func(next *Producer, err *kerr.Error) {
				if err == nil && wrote && !slices.Contains(l.outcomes[r.Producer], outcome) {
					t.Fatalf("%+v succeeded with commit %t, but the committed decisions are %v", r, outcome, l.outcomes)
				}
				if r.Version == TV2 {
					grant(next, err)
				}
			})
		}
		write := func(*rapid.T) {
			if records := h.shard.NextWrite(h.now); records != nil {
				h.append(records)
				h.shard.Committed()
			}
		}
		h.stalled = true
		t.Repeat(map[string]func(*rapid.T){
			"add": add, "add too": add, "end": end, "end too": end, "write": write, "write too": write,
			"init": func(t *rapid.T) {
				current := rapid.SampledFrom([]Producer{request(t).Producer, NoProducer}).Draw(t, "current")
				h.shard.Init(h.now, InitRequest{ID: testID, TimeoutMillis: int32(testTimeout.Milliseconds()), Current: current}, grant)
			},
			"markers": func(*rapid.T) {
				h.holdMarkers = false
				h.drain()
				h.holdMarkers = true
			},
			"wait": func(t *rapid.T) {
				h.advance(rapid.SampledFrom([]time.Duration{time.Second, testTimeout}).Draw(t, "time"))
			},
			"failover": func(t *rapid.T) {
				if records := h.shard.NextWrite(h.now); records != nil && rapid.Bool().Draw(t, "the write survives") {
					h.append(records)
				}
				h.failover()
			},
			"": func(t *rapid.T) {
				h.drain()
				if len(h.held) > 1 || len(h.held) == 1 && !matches(h.held[0], l.last) {
					t.Fatalf("markers %+v, but the committed state is %+v", h.held, l.last)
				}
			},
		})

		h.stalled, h.holdMarkers = false, false
		h.advance(testTimeout + timeoutInterval)
		if l.last.open != nil {
			t.Fatalf("a transaction is still open: %+v", l.last)
		}
	})
}
