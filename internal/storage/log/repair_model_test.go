package log

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errPowerLost = errors.New("power lost")

// repairReplica is one of the logs of a repairModel, with the checkpoints that its owner would keep.
type repairReplica struct {
	*Log
	disk *vfs.Mem
	cfg  Config
	// opsLeft counts the changes of the disk until a power loss, unless it is negative.
	opsLeft int
}

// repairModel writes one history to 3 logs, corrupts them, and has them repair each other while they crash.
type repairModel struct {
	t         *testing.T
	rng       *rand.Rand
	compacted bool
	now       int64
	epoch     ident.Epoch
	// pristine has the whole history, and is never corrupted or compacted.
	pristine *Log
	replicas []*repairReplica
	counts   map[string]int
}

func (m *repairModel) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *repairModel) open(r *repairReplica) {
	r.opsLeft = -1
	r.cfg.LowerCheckpoints = func(point, start ident.Offset) error {
		r.cfg.RecoveryPoint, r.cfg.CleanOffset = min(r.cfg.RecoveryPoint, point), min(r.cfg.CleanOffset, point)
		r.cfg.StartOffset = min(r.cfg.StartOffset, start)
		return nil
	}
	r.cfg.LowerCleanOffset = func(clean ident.Offset) error { r.cfg.CleanOffset = clean; return nil }
	r.Log, _ = mustOpen(m.t, vfs.Inject(r.disk, func(op, _ string) error {
		switch {
		case op == vfs.OpRead || op == vfs.OpStat || op == vfs.OpReadDir || r.opsLeft < 0:
		case r.opsLeft == 0:
			return errPowerLost
		default:
			r.opsLeft--
		}
		return nil
	}), r.cfg)
	r.cfg.CleanShutdown = false
}

// checkpoint flushes a log and records its offsets.
func (m *repairModel) checkpoint(r *repairReplica) {
	mustFlush(m.t, r.Log)
	r.cfg.RecoveryPoint, r.cfg.CleanOffset = r.FlushedOffset(), r.CleanOffset()
	r.cfg.StartOffset = r.DurableStartOffset()
}

// append adds a plain batch, a batch of a transaction or a marker to all logs.
func (m *repairModel) append() {
	from, producer := m.pristine.EndOffset(), int64(1+m.rng.IntN(3))
	open := slices.ContainsFunc(m.pristine.Producers().AbortMarkers(), func(k batch.Marker) bool { return k.ProducerID == producer })
	if m.rng.IntN(12) == 0 {
		m.epoch++
	}
	var err error
	if kind := m.rng.IntN(3); kind == 0 && open {
		_, err = m.pristine.AppendMarker(batch.Marker{ProducerID: producer, Commit: m.rng.IntN(2) == 0}, m.epoch, m.now)
	} else {
		b := batch.NewBuilder(0, -1, m.now)
		if kind == 1 {
			b.Producer(producer, 0, -1).Transactional()
		}
		for i := range 1 + m.rng.IntN(3) {
			var value []byte
			if m.rng.IntN(4) > 0 {
				value = fmt.Appendf(nil, "%d/%s", int(from)+i, strings.Repeat("v", m.rng.IntN(60)))
			}
			b.AppendAt(m.now, fmt.Appendf(nil, "key-%d", int(from)/25*4+m.rng.IntN(8)), value)
		}
		_, err = m.pristine.AppendAsLeader(sequence(m.t, m.pristine, b.Build()), m.epoch)
	}
	m.must(err)
	for _, r := range m.replicas {
		refill(m.t, r.Log, m.pristine)
	}
}

func (m *repairModel) endTransactions() {
	for _, marker := range m.pristine.Producers().AbortMarkers() {
		_, err := m.pristine.AppendMarker(marker, m.epoch, m.now)
		m.must(err)
	}
	for _, r := range m.replicas {
		refill(m.t, r.Log, m.pristine)
	}
}

func (m *repairModel) compact(r *repairReplica) {
	m.checkpoint(r)
	c, err := r.BeginClean(m.now, r.EndOffset(), CleanOptions{Map: NewOffsetMap(1 << 14)})
	m.must(err)
	if c != nil {
		_, err = r.EndClean(c, c.Run())
		m.must(err)
	}
}

// corrupt stops a replica, changes up to 3 of its segments, and starts it.
func (m *repairModel) corrupt(r *repairReplica) {
	m.checkpoint(r)
	segments := r.Segments()
	if r.cfg.CleanShutdown = m.rng.IntN(2) == 0; r.cfg.CleanShutdown {
		mustClose(m.t, r.Log)
	}
	r.disk = r.disk.CrashClone(nil, 100)
	for range m.rng.IntN(4) {
		path := "/data/t-0/" + logfile.Name(segments[m.rng.IntN(len(segments))], logSuffix)
		data, err := vfs.ReadFile(r.disk, path)
		if err != nil || len(data) == 0 {
			continue
		}
		switch m.rng.IntN(6) {
		case 0:
			m.must(r.disk.Remove(path))
			m.must(r.disk.SyncDir("/data/t-0"))
			continue
		case 1:
			data = nil
		case 2:
			data = data[:m.rng.IntN(len(data))]
		default:
			for range 1 + m.rng.IntN(3) {
				data[m.rng.IntN(len(data))] ^= 0x40
			}
		}
		m.must(vfs.WriteFile(r.disk, path, data, true))
	}
	m.open(r)
	scrubAll(m.t, r.Log)
}

// corruptOffsets returns the offsets that a log cannot serve.
func corruptOffsets(l *Log) map[ident.Offset]bool {
	corrupt := map[ident.Offset]bool{}
	for _, d := range l.Damage() {
		for o := d.From; o < d.To; o++ {
			corrupt[o] = true
		}
	}
	return corrupt
}

// copyFrom returns what a source has from an offset on, which is nothing if that is corrupt.
func (m *repairModel) copyFrom(source *Log, from ident.Offset) Copy {
	chunk, err := source.Read(from, 1+m.rng.IntN(600), source.EndOffset(), true)
	if err != nil {
		return Copy{}
	}
	defer chunk.Release()
	raw, err := chunk.AppendTo(nil)
	m.must(err)
	return Copy{Batches: raw, HighWatermark: source.EndOffset(), Compaction: new(source.CompactionState())}
}

// repair runs one Repair, and reports whether it has replaced anything.
func (m *repairModel) repair(l, source *Log, from ident.Offset) (bool, error) {
	c := m.copyFrom(source, from)
	if len(c.Batches) == 0 {
		return false, nil
	}
	r, err := l.BeginRepair(from, CleanOptions{})
	if errors.Is(err, ErrRepairMustWait) {
		if _, err = l.Flush(); err == nil {
			r, err = l.BeginRepair(from, CleanOptions{})
		}
	}
	if err != nil {
		return false, err
	}
	if err := r.Accept(c); err != nil {
		r.Abandon()
		if !m.compacted || !errors.Is(err, ErrOtherCompaction) && !errors.Is(err, ErrOtherHistory) {
			m.t.Fatalf("the copy of offset %d was rejected: %v", from, err)
		}
		m.counts["rejected"]++
		return false, nil
	}
	for err = r.Write(); err == nil && !r.Complete(); err = r.Write() {
		if r.Accept(m.copyFrom(source, r.Next())) != nil {
			r.Stop()
		}
	}
	return r.End(err)
}

// repairOnce tries every source for every corrupt offset of a replica, until one repair succeeds or the power fails.
func (m *repairModel) repairOnce(r *repairReplica) (progress bool) {
	corrupt := corruptOffsets(r.Log)
	for _, from := range slices.Sorted(maps.Keys(corrupt)) {
		for _, source := range m.replicas {
			// A search continues only where a range of this log or of a source ends.
			resumes := slices.ContainsFunc(source.Damage(), func(d Damage) bool { return d.To == from })
			if source == r || corrupt[from-1] && !resumes {
				continue
			}
			if m.rng.IntN(3) == 0 {
				r.opsLeft = m.rng.IntN(70)
			}
			done, err := m.repair(r.Log, source.Log, from)
			r.opsLeft = -1
			if errors.Is(err, errPowerLost) {
				m.t.Logf("replica %d crashes: %v", slices.Index(m.replicas, r), err)
				m.counts["crashes"]++
				m.restart(r, corrupt)
				return true
			}
			m.must(err)
			if done {
				m.t.Logf("replica %d has copied from offset %d: segments %v, corrupt %v", slices.Index(m.replicas, r), from, r.Segments(), r.Damage())
				m.counts["repairs"]++
				return true
			}
		}
	}
	return false
}

// restart follows a power loss, which must not make any further offset corrupt.
func (m *repairModel) restart(r *repairReplica, before map[ident.Offset]bool) {
	r.disk = r.disk.CrashClone(m.rng, m.rng.IntN(101))
	m.open(r)
	scrubAll(m.t, r.Log)
	for o := range corruptOffsets(r.Log) {
		if !before[o] {
			m.t.Fatalf("offset %d has become corrupt in a crash: %v", o, r.Damage())
		}
	}
}

// table returns the last committed value of each key that is not deleted.
func (m *repairModel) table(l *Log, from ident.Offset) map[string]string {
	table := map[string]string{}
	for _, r := range consumeCommitted(m.t, l, from, 400) {
		switch {
		case r.Offset < from:
		case r.Value == nil:
			delete(table, string(r.Key))
		default:
			table[string(r.Key)] = string(r.Value)
		}
	}
	return table
}

// check compares an intact replica with the history.
func (m *repairModel) check(r *repairReplica, start ident.Offset, when string) {
	m.t.Helper()
	when = fmt.Sprintf("replica %d %s", slices.Index(m.replicas, r), when)
	if r.StartOffset() != start || r.EndOffset() != m.pristine.EndOffset() || scrubAll(m.t, r.Log) || r.Damaged() {
		m.t.Fatalf("%s: offsets %d to %d, want %d to %d; corrupt: %v", when, r.StartOffset(), r.EndOffset(), start, m.pristine.EndOffset(), r.Damage())
	}
	if got, want := r.LastStableOffset(r.EndOffset()), m.pristine.LastStableOffset(r.EndOffset()); got != want {
		m.t.Fatalf("%s: last stable offset %d, want %d", when, got, want)
	}
	if diff := cmp.Diff(m.table(m.pristine, start), m.table(r.Log, start)); diff != "" {
		m.t.Fatalf("%s: the table differs (-want +got):\n%s", when, diff)
	}
	if m.compacted {
		return
	}
	got, want := consumeCommitted(m.t, r.Log, start, 400), consumeCommitted(m.t, m.pristine, start, 400)
	sameOffsets := slices.EqualFunc(got, want, func(a, b batch.Record) bool { return a.Offset == b.Offset })
	if !sameOffsets || !slices.Equal(readAll(m.t, r.Log, 500), readAll(m.t, m.pristine, 500)) || !slices.Equal(r.Epochs(), m.pristine.Epochs()) {
		have, _, _ := r.Aborts(start, r.EndOffset(), 1000)
		all, _, _ := m.pristine.Aborts(start, r.EndOffset(), 1000)
		m.t.Fatalf("%s: the log differs: aborts %v, want %v; epochs %v, want %v", when, have, all, r.Epochs(), m.pristine.Epochs())
	}
}

// write fills the logs, and returns their start.
func (m *repairModel) write() (start ident.Offset) {
	for range 30 + m.rng.IntN(60) {
		m.append()
		m.now += int64(m.rng.IntN(20))
		if m.compacted && m.rng.IntN(3) == 0 {
			m.compact(m.replicas[m.rng.IntN(len(m.replicas))])
		}
	}
	if m.compacted || m.rng.IntN(2) == 0 {
		return 0
	}
	m.endTransactions() // A log that loses its oldest producer snapshot forgets the transactions that began below its start.
	start = m.pristine.EndOffset() - ident.Offset(m.rng.IntN(2))
	for range 40 {
		m.append()
	}
	m.must(m.pristine.SetStartOffset(start))
	for _, r := range m.replicas {
		m.must(r.SetStartOffset(start))
	}
	return start
}

func (m *repairModel) run() {
	m.pristine, _ = newLog(m.t, Config{})
	for range 3 {
		settings := cleanSettings(150)
		settings.SegmentBytes, settings.Compaction.Enabled = int64(500+m.rng.IntN(2000)), m.compacted
		r := &repairReplica{disk: vfs.NewMem(), cfg: Config{Settings: settings}}
		m.open(r)
		m.replicas = append(m.replicas, r)
	}
	start := m.write()
	var lost map[ident.Offset]bool
	for i, r := range m.replicas {
		m.corrupt(r)
		m.t.Logf("replica %d: segments %v, corrupt %v", i, r.Segments(), r.Damage())
		corrupt := corruptOffsets(r.Log)
		if i == 0 {
			lost = corrupt
		}
		maps.DeleteFunc(lost, func(o ident.Offset, _ bool) bool { return !corrupt[o] })
	}
	for range m.rng.IntN(15) { // Corrupt replicas keep replicating.
		m.append()
	}
	for _, r := range m.replicas {
		m.checkpoint(r)
	}
	for progress := true; progress; {
		progress = false
		for _, r := range m.replicas {
			progress = m.repairOnce(r) || progress
		}
	}
	for _, r := range m.replicas {
		// An intact batch at the end of a corrupt range can be recognized once another follows it.
		repairable := func(o ident.Offset) bool { return !lost[o] }
		if corrupt := slices.Sorted(maps.Keys(corruptOffsets(r.Log))); !m.compacted && slices.ContainsFunc(corrupt, repairable) {
			m.t.Fatalf("%v remain corrupt, but all replicas lack only %v", r.Damage(), slices.Sorted(maps.Keys(lost)))
		}
		if r.Damaged() {
			m.counts["unrepaired"]++
			m.restart(r, corruptOffsets(r.Log))
			continue
		}
		m.counts["intact"]++
		m.check(r, start, "after the repair")
		m.restart(r, nil)
		m.check(r, start, "after a crash")
		for range 3 {
			m.now += 200
			m.compact(r)
		}
		m.check(r, start, "after compaction")
	}
}

// A record that is intact on any replica returns to all, and no deleted key or aborted record returns with it.
func TestReplicasRepairEachOtherThroughCrashes(t *testing.T) {
	skipSweepUnderRace(t)
	seeds := uint64(3000)
	if testing.Short() {
		seeds = 200
	}
	counts := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := repairModel{t: t, rng: rand.New(rand.NewPCG(seed, 1)), compacted: seed%2 == 1, now: 1000, counts: counts}
			m.run()
		})
	}
	t.Log(counts)
	for _, kind := range []string{"repairs", "crashes", "rejected", "unrepaired", "intact"} {
		if counts[kind] == 0 {
			t.Errorf("no schedule has %s", kind)
		}
	}
}
