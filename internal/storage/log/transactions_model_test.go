package log

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// txnModel is a follower of a leader that never compacts. Each of the leader's batches has 1 record, so its offset is its index.
type txnModel struct {
	t       *testing.T
	rng     *rand.Rand
	history [][]byte
	// committed is the high watermark, below which the leader's history never changes.
	committed ident.Offset
	nowMs     int64

	log  *Log
	disk *vfs.Mem
	// checkpoints is what the owner has written down. crashIn counts the changes to the disk until a crash, which leaves
	// crashed and crashedCheckpoints.
	checkpoints, crashedCheckpoints Config
	crashIn                         int
	crashed                         *vfs.Mem
}

func (m *txnModel) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *txnModel) open() {
	disk, cfg := m.disk, m.checkpoints
	cfg.Settings = cleanSettings(10)
	cfg.LowerCheckpoints = func(point, _ ident.Offset) error {
		m.checkpoints.RecoveryPoint, m.checkpoints.CleanOffset = min(m.checkpoints.RecoveryPoint, point), min(m.checkpoints.CleanOffset, point)
		return nil
	}
	m.log, _ = mustOpen(m.t, vfs.Inject(disk, func(op, _ string) error {
		if op != "read" && op != "stat" && op != "close" {
			if m.crashIn--; m.crashIn == 0 {
				m.crashed, m.crashedCheckpoints = disk.CrashClone(m.rng, m.rng.IntN(101)), m.checkpoints
			}
		}
		return nil
	}), cfg)
}

// recover continues from the disk that a crash has left, if there was one. Recovery may crash too.
func (m *txnModel) recover() {
	for m.crashed != nil {
		m.disk, m.checkpoints, m.crashed = m.crashed, m.crashedCheckpoints, nil
		m.crashIn = m.rng.IntN(200) - 100
		m.open()
		m.must(m.log.Truncate(ident.Offset(len(m.history))))
		m.catchUp()
	}
}

func (m *txnModel) catchUp() {
	if missing := m.history[m.log.EndOffset():]; len(missing) > 0 {
		_, err := m.log.AppendAsFollower(slices.Concat(missing...))
		m.must(err)
	}
}

func (m *txnModel) append() {
	for range 1 + m.rng.IntN(6) {
		producer, key, value := m.rng.Int64N(4), fmt.Sprint(m.rng.IntN(6)), fmt.Sprint(len(m.history))
		var raw []byte
		switch kind := m.rng.IntN(10); {
		case kind < 1:
			raw = outside(key, value).Build()
		case kind < 2:
			raw = batch.NewBuilder(0, -1, 1000).Producer(producer, 0, 0).Transactional().Append([]byte(key), nil).Build()
		case kind < 6:
			raw = inTransaction(producer, 0, 0, key, value).Build()
		default:
			raw = batch.Marker{ProducerID: producer, Commit: kind < 8}.Batch(1000)
		}
		batch.SetBaseOffset(raw, ident.Offset(len(m.history)))
		batch.SetLeaderEpoch(raw, 1)
		m.history = append(m.history, raw)
	}
	m.catchUp()
}

func (m *txnModel) compact() {
	m.nowMs += 7
	m.log.Producers().ExpireBefore(1 << 60)
	c, err := m.log.BeginClean(m.nowMs, m.committed, CleanOptions{Map: NewOffsetMap(0)})
	if m.must(err); c == nil {
		return
	}
	for more := true; more; m.must(m.log.CommitClean(c)) {
		more, err = c.Step()
		m.must(err)
	}
	_, err = m.log.EndClean(c, nil)
	m.must(err)
	m.checkpoints.CleanOffset = m.log.CleanOffset()
}

func (m *txnModel) step() {
	if m.rng.IntN(3) == 0 {
		m.crashIn = 1 + m.rng.IntN(2<<m.rng.IntN(7)) // an append takes a few changes, and a compaction many
	}
	uncommitted := len(m.history) - int(m.committed)
	switch action := m.rng.IntN(10); {
	case action < 5:
		m.append()
	case action < 7:
		m.committed += ident.Offset(m.rng.IntN(uncommitted + 1))
		m.log.ForgetStable(m.committed)
		mustFlush(m.t, m.log)
		m.checkpoints.RecoveryPoint = m.log.FlushedOffset()
	case action < 8:
		m.history = m.history[:len(m.history)-m.rng.IntN(uncommitted+1)]
		m.must(m.log.Truncate(ident.Offset(len(m.history))))
	default:
		m.compact()
	}
	m.recover()
	m.crashIn = 0
}

// expected replays the leader's history. It returns the last stable offset, and the committed records below it.
func (m *txnModel) expected() (stable ident.Offset, visible map[ident.Offset]batch.Record) {
	visible = map[ident.Offset]batch.Record{}
	open := map[int64][]ident.Offset{}
	for _, raw := range m.history {
		h, _ := batch.ParseHeader(raw)
		if h.IsControl() {
			marker, _, _ := batch.ParseMarker(raw, h)
			maps.DeleteFunc(visible, func(o ident.Offset, _ batch.Record) bool {
				return !marker.Commit && slices.Contains(open[h.ProducerID], o)
			})
			delete(open, h.ProducerID)
			continue
		}
		for r, err := range batch.Records(raw) {
			m.must(err)
			visible[h.BaseOffset] = r
		}
		if h.IsTransactional() {
			open[h.ProducerID] = append(open[h.ProducerID], h.BaseOffset)
		}
	}
	stable = ident.Offset(len(m.history))
	for _, offsets := range open {
		stable = min(stable, offsets[0])
	}
	maps.DeleteFunc(visible, func(o ident.Offset, _ batch.Record) bool { return o >= stable })
	return stable, visible
}

func (m *txnModel) check() {
	stable, visible := m.expected()
	if got := m.log.LastStableOffset(m.log.EndOffset()); got != stable {
		m.t.Fatalf("the last stable offset is %d, want %d", got, stable)
	}
	got, want := map[string]string{}, map[string]string{}
	apply := func(table map[string]string, r batch.Record) {
		if table[string(r.Key)] = string(r.Value); r.Value == nil {
			delete(table, string(r.Key))
		}
	}
	for _, r := range consumeCommitted(m.t, m.log, 0, 1+m.rng.IntN(2000)) {
		if _, ok := visible[r.Offset]; !ok {
			m.t.Fatalf("the aborted record at offset %d is visible", r.Offset)
		}
		apply(got, r)
	}
	for _, o := range slices.Sorted(maps.Keys(visible)) {
		apply(want, visible[o])
	}
	if !maps.Equal(got, want) {
		m.t.Fatalf("the table is %v, want %v", got, want)
	}
}

func TestTransactionsSurviveCrashesTruncationAndCompaction(t *testing.T) {
	skipSweepUnderRace(t)
	const seeds = 15
	expired := 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &txnModel{t: t, rng: rand.New(rand.NewPCG(seed, 0)), disk: vfs.NewMem()}
			m.open()
			for range 200 {
				m.step()
				m.check()
			}
			if m.log.TombstonesRemovedBelow() > 0 {
				expired++
			}
		})
	}
	if !t.Failed() && expired < seeds/2 {
		t.Errorf("markers expired in only %d of %d runs", expired, seeds)
	}
}
