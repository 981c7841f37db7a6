package log

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// modelProducer is an idempotent client.
type modelProducer struct {
	id       int64
	epoch    int16
	next     int32
	activeMs int64
	retries  []sentBatch // the batches that it may still resend
}

type sentBatch struct {
	sequence int32
	records  int
	offset   ident.Offset
}

// producerModel is a partition whose replicas compact, expire and restart independently.
type producerModel struct {
	t         *testing.T
	rand      *rand.Rand
	nowMs     int64
	cfg       Config
	replicas  []modelReplica // the first is the leader
	producers []*modelProducer
}

type modelReplica struct {
	*Log
	fsys *vfs.Mem
}

const modelExpirationMs = 1000

func (m *producerModel) batch(p *modelProducer, sequence int32, records int) []byte {
	b := batch.NewBuilder(0, -1, m.nowMs).Producer(p.id, p.epoch, sequence)
	for range records {
		key := m.rand.IntN(3)
		if m.rand.IntN(8) == 0 {
			key = m.rand.Int() // keeps an old batch in the log
		}
		b.Append(fmt.Append(nil, key), []byte("v"))
	}
	return b.Build()
}

func (m *producerModel) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// write appends a producer's next batch, which the leader must accept.
func (m *producerModel) write(p *modelProducer) {
	if m.rand.IntN(20) == 0 {
		p.epoch, p.next, p.retries = p.epoch+1, 0, nil
	}
	records := 1 + m.rand.IntN(3)
	raw := m.batch(p, p.next, records)
	info, err := m.replicas[0].AppendAsLeader(raw, 1)
	if err != nil || info.Duplicate {
		m.t.Fatalf("next batch of producer %d: %+v, %v", p.id, info, err)
	}
	for _, follower := range m.replicas[1:] {
		_, err := follower.AppendAsFollower(raw)
		m.must(err)
	}
	p.retries = append(p.retries, sentBatch{p.next, records, info.First})
	p.retries = p.retries[max(0, len(p.retries)-producerstate.KeptBatches):]
	p.next, p.activeMs = p.next+int32(records), m.nowMs
}

// copyLeader returns a new replica, as a reassignment creates it.
func (m *producerModel) copyLeader() modelReplica {
	l, fsys := newLog(m.t, m.cfg)
	m.must(l.TruncateFully(m.replicas[0].StartOffset()))
	if raw := readAll(m.t, m.replicas[0].Log, 1<<20); len(raw) > 0 {
		_, err := l.AppendAsFollower(raw)
		m.must(err)
	}
	return modelReplica{l, fsys}
}

func (m *producerModel) step() {
	r := &m.replicas[m.rand.IntN(len(m.replicas))]
	switch m.rand.IntN(12) {
	case 0:
		m.nowMs += modelExpirationMs / 2
		for _, p := range m.producers {
			if m.nowMs-p.activeMs >= modelExpirationMs {
				p.retries = nil // its delivery timeout has long passed
			}
		}
	case 1:
		r.Producers().ExpireBefore(m.nowMs - modelExpirationMs + 1)
	case 2, 3:
		m.write(m.producers[0]) // so that something is dirty
		mustRoll(m.t, r.Log)
		compact(m.t, r.Log, m.nowMs)
	case 4:
		restart := []func(*Log, *vfs.Mem, Config) *Log{stopped(m.t), stoppedByKafka(m.t), func(l *Log, fsys *vfs.Mem, cfg Config) *Log {
			l.Abandon()
			l, _ = mustOpen(m.t, fsys, cfg)
			return l
		}}[m.rand.IntN(3)]
		cfg := m.cfg
		cfg.StartOffset = r.StartOffset()
		mustFlush(m.t, r.Log)
		r.Log = restart(r.Log, r.fsys, cfg)
	case 5:
		*r = m.copyLeader()
	case 6:
		m.replicas[0], *r = *r, m.replicas[0]
	case 7:
		if start := m.replicas[0].EndOffset() - 60; m.rand.IntN(4) == 0 {
			for _, r := range m.replicas {
				m.must(r.SetStartOffset(start))
			}
		}
	default:
		p := m.producers[m.rand.IntN(len(m.producers))]
		for range 1 + m.rand.IntN(6) {
			m.write(p)
		}
	}
}

// check offers each replica every batch that a client may send now.
func (m *producerModel) check(step int) {
	for i, r := range m.replicas {
		for _, p := range m.producers {
			for _, sent := range p.retries {
				if sent.offset < r.StartOffset() {
					continue // deleted records leave nothing for a new replica to copy
				}
				info, err := r.AppendAsLeader(m.batch(p, sent.sequence, sent.records), 1)
				if err != nil || !info.Duplicate || info.First != sent.offset {
					m.t.Fatalf("step %d, replica %d: retry %+v of producer %d: %+v, %v", step, i, sent, p.id, info, err)
				}
			}
			h, err := batch.ParseHeader(m.batch(p, p.next, 1))
			m.must(err)
			if _, duplicate, err := r.producers.Check(h); r.ChecksSequence(h) && (err != nil || duplicate) {
				m.t.Fatalf("step %d, replica %d: next batch of producer %d: duplicate %v, %v", step, i, p.id, duplicate, err)
			}
		}
	}
}

func TestEveryReplicaGivesAProducerTheSameVerdict(t *testing.T) {
	skipSweepUnderRace(t)
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &producerModel{t: t, rand: rand.New(rand.NewPCG(seed, 0)), nowMs: 1000}
			m.cfg = Config{Settings: cleanSettings(0), WallMillis: func() int64 { return m.nowMs }}
			for range 3 {
				l, fsys := newLog(t, m.cfg)
				m.replicas = append(m.replicas, modelReplica{l, fsys})
			}
			for id := range int64(6) {
				m.producers = append(m.producers, &modelProducer{id: id})
			}
			for step := range 150 {
				m.step()
				if step%5 == 0 { // a check recalls batches, so it must not follow every restart
					m.check(step)
				}
			}
		})
	}
}
