package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/history"
)

// recorder collects what the clients did and were told.
type recorder struct {
	start time.Time

	mu     sync.Mutex
	orders []*history.Op
	small  []*history.Op
	topics []history.TopicOp
	said   map[string]int // by text, what a client complained of that must not be
	acked  time.Time      // when the last record was acknowledged

	// Operations on a partition that has a stream are checked immediately instead of being kept.
	streams  map[topicPartition]*history.Stream
	streamed history.Report

	// Operations of pipelines are checked immediately, and also kept unless there are streams.
	pipelines   pipelineCheckers
	pipelineOps []history.PipelineOp
}

func newRecorder() *recorder {
	return &recorder{start: time.Now(), said: map[string]int{}, pipelines: pipelineCheckers{}}
}

// now is the history's clock, monotonic.
func (r *recorder) now() int64 { return int64(time.Since(r.start)) + 1 }

// begin adds an operation in its place; end completes it.
func (r *recorder) begin(topic string, op history.Op) *history.Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := &op
	if topic == smallTopic {
		r.small = append(r.small, at)
	} else {
		r.orders = append(r.orders, at)
	}
	return at
}

// end completes an operation that begin added. Until then it counts as one of which nobody knows.
func (r *recorder) end(op *history.Op, complete func(*history.Op)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.End = r.now()
	complete(op)
	if op.Kind == history.Produce && op.Outcome == history.OK {
		r.acked = time.Now()
	}
}

func (r *recorder) add(topic string, op history.Op) {
	if p := (topicPartition{topic, op.Partition}); r.streams[p] != nil {
		r.stream(p, func(s *history.Stream) { s.Add(op) })
	} else {
		r.begin(topic, op)
	}
}

// stream calls use with exclusive access to a partition's stream.
func (r *recorder) stream(p topicPartition, use func(*history.Stream)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	acked := r.streamed.Acked
	if use(r.streams[p]); r.streamed.Acked > acked {
		r.acked = time.Now()
	}
}

// skew notes that clocks are wrong for a duration from now. The margin covers a node that is paused meanwhile.
func (r *recorder) skew(d time.Duration) {
	for p := range r.streams {
		r.stream(p, func(s *history.Stream) { s.Skew(r.now() + int64(d+15*time.Second)) })
	}
}

// violated reports whether a stream or a pipeline has found a violation.
func (r *recorder) violated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.pipelines {
		if p.Findings.Bad() > 0 {
			return true
		}
	}
	return r.streamed.Bad() > 0
}

// addPipelineOp checks an operation and returns its Txn, which it assigns for a TxnBegin.
func (r *recorder) addPipelineOp(op history.PipelineOp) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	checker := r.pipelines.of(op.Pipeline)
	if op.Kind == history.TxnBegin {
		op.Txn = checker.NextTxn()
	}
	if checker.Add(op); r.streams == nil {
		r.pipelineOps = append(r.pipelineOps, op)
	}
	return op.Txn
}

// processed returns the number of a partition's inputs that a pipeline has in the log.
func (r *recorder) processed(pipeline string, partition int32) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pipelines.of(pipeline).Next(partition)
}

// tablesCompacted reports whether compaction has removed records of every pipeline.
func (r *recorder) tablesCompacted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.pipelines {
		if p.Compacted == 0 {
			return false
		}
	}
	return true
}

func (r *recorder) addTopic(op history.TopicOp) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.topics = append(r.topics, op)
}

// complain notes what a client told that it must never have reason to.
func (r *recorder) complain(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.said[fmt.Sprintf(format, args...)]++
}

func (r *recorder) complaints() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for text, n := range r.said {
		errs = append(errs, fmt.Errorf("%s (%d times)", text, n))
	}
	return errors.Join(errs...)
}

// progress is how many records were acknowledged and how long ago the last one was.
func (r *recorder) progress() (acked int, ago time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, op := range r.orders {
		if op.Kind == history.Produce && op.Outcome == history.OK {
			acked++
		}
	}
	return acked + r.streamed.Acked, time.Since(r.acked)
}

// histories returns what there is, when all clients have ended.
func (r *recorder) histories() (orders, small []history.Op, topics []history.TopicOp) {
	r.mu.Lock()
	defer r.mu.Unlock()
	flat := func(ops []*history.Op) []history.Op {
		out := make([]history.Op, len(ops))
		for i, op := range ops {
			out[i] = *op
			out[i].End = max(out[i].End, out[i].Begin)
		}
		return out
	}
	return flat(r.orders), flat(r.small), slices.Clone(r.topics)
}

// Files of a history.
const (
	ordersFile    = "history-orders.jsonl"
	smallFile     = "history-small.jsonl"
	topicsFile    = "history-topics.jsonl"
	pipelinesFile = "history-pipelines.jsonl"
)

// save writes the histories to a directory.
func (r *recorder) save(dir string) error {
	orders, small, topics := r.histories()
	write := func(name string, into func(*os.File) error) error {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		return errors.Join(into(f), f.Close())
	}
	return errors.Join(
		write(ordersFile, func(f *os.File) error { return history.Save(f, orders) }),
		write(smallFile, func(f *os.File) error { return history.Save(f, small) }),
		write(topicsFile, func(f *os.File) error { return history.SaveTopics(f, topics) }),
		write(pipelinesFile, func(f *os.File) error { return history.SavePipelines(f, r.pipelineOps) }),
	)
}

// recordBytes is how long a record's value is: its number, and bytes that follow from it.
const recordBytes = 100

// encode makes the content of a value.
func encode(value uint64) []byte {
	out := make([]byte, 0, recordBytes)
	for x := value; len(out)+8 <= recordBytes; x = x*6364136223846793005 + 1442695040888963407 {
		out = binary.BigEndian.AppendUint64(out, x)
	}
	return out
}

// garbled marks values that no client writes.
const garbled = 1 << 63

// decode reads it back; content that nobody wrote becomes a value that nobody wrote.
func decode(content []byte) uint64 {
	if len(content) < 8 {
		return garbled | uint64(len(content))
	}
	value := binary.BigEndian.Uint64(content)
	if !slices.Equal(content, encode(value)) {
		return garbled | value
	}
	return value
}

func read(r *kgo.Record) history.Record {
	if r.Value == nil { // a tombstone
		return history.Record{Offset: r.Offset, Epoch: r.LeaderEpoch}
	}
	return history.Record{Offset: r.Offset, Value: decode(r.Value), Epoch: r.LeaderEpoch}
}
