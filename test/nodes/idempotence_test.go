package nodes

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/workload"
)

// producer writes its numbers 0, 1, 2, ... to partition 0 of a topic, each as "<producer> <number>", a few in each
// batch and five batches in flight: as many as a partition remembers of a producer.
type producer struct {
	id      int
	running *workload.Producer

	mu      sync.Mutex
	begun   int
	acked   int
	offsets map[int]int64
	failed  []error
}

func startNode(id int, topic string, seeds []string) (*producer, error) {
	client, err := workload.NewClient(seeds,
		kgo.ProducerBatchMaxBytes(512), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(200),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
	)
	if err != nil {
		return nil, err
	}
	p := &producer{id: id, offsets: map[int]int64{}}
	p.running = workload.Run(client, workload.Config{Topic: topic, Interval: 2 * time.Millisecond, Record: p.begin, OnResult: p.finish})
	return p, nil
}

func (p *producer) begin(number uint64) *kgo.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun++
	return &kgo.Record{Value: fmt.Appendf(nil, "%d %d", p.id, number)}
}

func (p *producer) finish(r workload.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Err != nil {
		p.failed = append(p.failed, fmt.Errorf("producer %d, number %d: %w", p.id, r.Number, r.Err))
		return
	}
	p.acked++
	p.offsets[int(r.Number)] = r.Offset
}

func (p *producer) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acked
}

// end waits until all that was begun is acknowledged.
func (p *producer) end(ctx context.Context) error {
	err := p.running.Stop(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	return errors.Join(append(p.failed, err)...)
}

// judge says what is wrong with what was read back.
func judge(producers []*producer, records []*kgo.Record) error {
	next := make([]int, len(producers))
	for _, r := range records {
		who, what, ok := strings.Cut(string(r.Value), " ")
		id, err1 := strconv.Atoi(who)
		number, err2 := strconv.Atoi(what)
		if !ok || err1 != nil || err2 != nil || id < 0 || id >= len(producers) {
			return fmt.Errorf("offset %d holds %q, which nobody wrote", r.Offset, r.Value)
		}
		switch {
		case number < next[id]:
			return fmt.Errorf("offset %d holds number %d of producer %d again, or out of order: %d was expected", r.Offset, number, id, next[id])
		case number > next[id]:
			return fmt.Errorf("offset %d holds number %d of producer %d: %d is lost, or out of order", r.Offset, number, id, next[id])
		}
		next[id]++
		if offset, ok := producers[id].offsets[number]; ok && offset != r.Offset {
			return fmt.Errorf("number %d of producer %d is at offset %d, acknowledged at %d", number, id, r.Offset, offset)
		}
	}
	for id, p := range producers {
		if next[id] != p.begun || p.acked != p.begun {
			return fmt.Errorf("producer %d began %d, %d are acknowledged and %d there", id, p.begun, p.acked, next[id])
		}
	}
	return nil
}

func TestWhatIsWrongIsFound(t *testing.T) {
	written := func(values ...string) (records []*kgo.Record) {
		for i, v := range values {
			records = append(records, &kgo.Record{Offset: int64(i), Value: []byte(v)})
		}
		return records
	}
	producers := []*producer{
		{id: 0, begun: 2, acked: 2, offsets: map[int]int64{0: 0, 1: 2}},
		{id: 1, begun: 1, acked: 1, offsets: map[int]int64{0: 1}},
	}
	if err := judge(producers, written("0 0", "1 0", "0 1")); err != nil {
		t.Fatal(err)
	}
	for name, records := range map[string][]*kgo.Record{
		"lost at the end": written("0 0", "1 0"), "lost": written("0 1", "1 0"), "twice": written("0 0", "1 0", "0 1", "0 1"), "moved": written("1 0", "0 0", "0 1"),
		"disordered": written("0 1", "1 0", "0 0"), "nobody's": written("0 0", "1 0", "0 1", "2 0"), "garbage": written("x"),
	} {
		if judge(producers, records) == nil {
			t.Errorf("%s: not found", name)
		}
	}
}
