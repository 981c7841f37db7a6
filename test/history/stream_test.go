package history

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// replica is a log that receives what a Stream's producer sends, at 1 record per second.
type replica struct {
	*Stream
	now, start int64
	log        []KeyedRecord
}

func newReplica(cleanup Cleanup) *replica {
	return &replica{Stream: NewStream(&Report{}, "t", 0, cleanup)}
}

func (r *replica) write(key, value uint64) {
	r.now += int64(time.Second)
	offset := r.Send(key, value, r.now)
	r.Ack(offset, offset, r.now+1)
	r.log = append(r.log, KeyedRecord{Record{offset, value, 0}, key})
}

// fill writes n values for 10 keys from 100 on.
func (r *replica) fill(n int) {
	for i := range uint64(n) {
		r.write(100+i%10, i+1)
	}
}

func (r *replica) remove(offsets ...int64) {
	r.log = slices.DeleteFunc(r.log, func(k KeyedRecord) bool { return slices.Contains(offsets, k.Offset) })
}

func (r *replica) startAt(offset int64) {
	r.start = max(r.start, offset)
	r.log = slices.DeleteFunc(r.log, func(k KeyedRecord) bool { return k.Offset < offset })
}

func (r *replica) snapshot() Snapshot {
	return Snapshot{Replica: "node", LogStart: r.start, HighWatermark: r.Sent(), Records: r.log, End: r.now}
}

func (r *replica) poll(kind Kind, offsets ...int64) {
	op := Op{Kind: kind, Client: "reader", Group: "g", End: r.now}
	for _, k := range r.log {
		if slices.Contains(offsets, k.Offset) {
			op.Records = append(op.Records, k.Record)
		}
	}
	r.Add(op)
}

func TestStreamAcceptsEveryCorrectCleanup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cleanup := Cleanup{Compact: true, TombstoneAge: 5 * time.Second, Age: 30 * time.Second, Records: 20}
		r := newReplica(cleanup)
		r.fill(rapid.SampledFrom([]int{0, streamWindow - 10}).Draw(t, "earlier records"))
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				for range rapid.IntRange(1, 10).Draw(t, "records") {
					r.write(rapid.Uint64Range(1, 5).Draw(t, "key"), rapid.Uint64Range(0, 2).Draw(t, "value"))
				}
			},
			"compact": func(t *rapid.T) {
				below, last := rapid.Int64Range(0, r.Sent()).Draw(t, "below"), map[uint64]int64{}
				for _, k := range r.log {
					if k.Offset < below {
						last[k.Key] = k.Offset
					}
				}
				r.log = slices.DeleteFunc(r.log, func(k KeyedRecord) bool {
					return k.Offset < below && (k.Offset < last[k.Key] || k.Value == 0 && r.Sent()-k.Offset > 5)
				})
			},
			"retention": func(*rapid.T) { r.startAt(r.Sent() - cleanup.Records) },
			"delete records": func(t *rapid.T) {
				before := rapid.Int64Range(0, r.Sent()).Draw(t, "before")
				r.Delete(before)
				r.startAt(before)
				r.Deleted(r.start)
			},
			"poll": func(*rapid.T) {
				op := Op{Kind: Poll, Client: "reader", End: r.now}
				for _, k := range r.log {
					if k.Offset >= r.Position("reader") {
						op.Records = append(op.Records, k.Record)
					}
				}
				r.Add(op)
			},
			"": func(t *rapid.T) {
				if r.CheckSnapshot(r.snapshot()); r.report.Bad() > 0 {
					t.Fatal(r.report.Examples)
				}
			},
		})
	})
}

func TestStreamFindsEachViolation(t *testing.T) {
	compact := Cleanup{Compact: true, TombstoneAge: 10 * time.Second}
	for _, c := range []struct {
		name    string
		cleanup Cleanup
		play    func(*replica)
		want    Violation // "" for none
	}{
		{"missed tombstone", compact, func(r *replica) { r.write(1, 7); r.write(1, 0); r.fill(20); r.remove(1) }, Resurrected},
		{"missed tombstone, long ago", compact, func(r *replica) { r.write(1, 7); r.write(1, 0); r.fill(2 * streamWindow); r.remove(1) }, Resurrected},
		{"tombstone removed early", compact, func(r *replica) { r.write(1, 7); r.write(1, 0); r.remove(0, 1) }, Lost},
		{"last value removed", compact, func(r *replica) { r.write(1, 7); r.write(1, 8); r.remove(1) }, Lost},
		{"last value removed, long ago", compact, func(r *replica) { r.write(1, 7); r.fill(2 * streamWindow); r.remove(0) }, Lost},
		{"start of a compacted log passes a value", compact, func(r *replica) { r.write(1, 7); r.fill(5); r.startAt(1) }, Lost},
		{"hole in expired records", Cleanup{Age: time.Second}, func(r *replica) { r.fill(20); r.remove(3) }, Lost},
		{"time retention too early", Cleanup{Age: 15 * time.Second}, func(r *replica) { r.fill(20); r.startAt(10) }, Lost},
		{"time retention under a wrong clock", Cleanup{Age: time.Hour}, func(r *replica) { r.fill(20); r.Skew(r.now); r.startAt(10) }, ""},
		{"size retention too early", Cleanup{Records: 11}, func(r *replica) { r.fill(20); r.startAt(10) }, Lost},
		{"DeleteRecords goes too far", Cleanup{}, func(r *replica) { r.fill(20); r.Delete(9); r.startAt(10) }, Lost},
		{"log start moves back", Cleanup{}, func(r *replica) { r.fill(20); r.Delete(9); r.Deleted(9); r.fill(1); r.startAt(8) }, StartMoved},
		{"fenced replica misses DeleteRecords", Cleanup{}, func(r *replica) { r.fill(20); r.Delete(9); r.Deleted(9) }, ""},
		{"changed value", Cleanup{}, func(r *replica) { r.fill(2); r.log[1].Value = 9 }, Inconsistent},
		{"changed key", Cleanup{}, func(r *replica) { r.fill(2); r.log[1].Key = 9 }, Inconsistent},
		{"rewritten after a read", Cleanup{}, func(r *replica) { r.fill(1); r.poll(Poll, 0); r.log[0].Epoch = 1 }, Retracted},
		{"record that was not sent", Cleanup{}, func(r *replica) { r.log = []KeyedRecord{{}} }, Unwritten},
		{"offset too high", Cleanup{}, func(r *replica) { r.fill(1); r.Ack(0, 1, r.now) }, Duplicated},
		{"offset reused", Cleanup{}, func(r *replica) { r.fill(2); r.Ack(1, 0, r.now) }, Lost},
		{"consumer skips", Cleanup{}, func(r *replica) { r.fill(3); r.poll(Poll, 0, 2) }, Unseen},
		{"consumer goes back", Cleanup{}, func(r *replica) { r.fill(3); r.poll(Poll, 0, 1); r.poll(Poll, 1) }, Gap},
		{"group skips", Cleanup{}, func(r *replica) { r.fill(3); r.poll(GroupPoll, 0); r.poll(GroupPoll, 2) }, Skipped},
		{"group goes back", Cleanup{}, func(r *replica) { r.fill(3); r.poll(GroupPoll, 0, 1); r.poll(GroupPoll, 1) }, ""},
		{"group loses a commit", Cleanup{}, func(r *replica) {
			r.Add(Op{Kind: OffsetCommit, Group: "g", Begin: 1, End: 2, Offset: 5, Outcome: OK})
			r.Add(Op{Kind: OffsetFetch, Group: "g", Begin: 3, End: 4, Offset: NoOffset})
			r.EndGroup("g")
		}, LostCommit},
		{"stale high watermark", Cleanup{}, func(r *replica) {
			r.fill(2)
			r.poll(Poll, 0, 1)
			r.Add(Op{Kind: Probe, Begin: r.now, End: r.now})
		}, Stale},
		{"high watermark of a deposed leader", Cleanup{}, func(r *replica) {
			r.fill(2)
			r.log[1].Epoch = 1
			r.poll(Poll, 0, 1)
			r.Add(Op{Kind: Probe, Begin: r.now, End: r.now})
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(c.cleanup)
			c.play(r)
			r.CheckSnapshot(r.snapshot())
			want := slices.DeleteFunc([]Violation{c.want}, func(v Violation) bool { return v == "" })
			if got := slices.Collect(maps.Keys(r.report.Violations)); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", r.report.Examples, want)
			}
		})
	}
}

func TestStreamCountsValuesThatCompactionShouldHaveRemoved(t *testing.T) {
	r := newReplica(Cleanup{Compact: true})
	r.write(1, 7)
	r.write(1, 8)
	r.write(1, 0)
	for end, want := range []int{0, 0, 1, 2} {
		if got := r.Uncompacted(r.snapshot(), int64(end)); got != want {
			t.Errorf("below offset %d: got %d, want %d", end, got, want)
		}
	}
}

func TestRetentionDoesNotCountAsCompaction(t *testing.T) {
	r := newReplica(Cleanup{Compact: true})
	r.fill(30)
	r.startAt(10)
	if got := r.snapshot().Compacted(5); got != 0 {
		t.Errorf("after retention alone: got %d, want 0", got)
	}
	r.remove(10, 15)
	for from, want := range map[int64]int64{5: 2, 10: 2, 11: 1, 16: 0, 40: 0} {
		if got := r.snapshot().Compacted(from); got != want {
			t.Errorf("from offset %d: got %d, want %d", from, got, want)
		}
	}
}

func TestStreamMemoryIsBoundedByTheWindowAndTheLiveKeys(t *testing.T) {
	r := newReplica(Cleanup{Compact: true})
	r.write(0, 1)
	for key := uint64(1); key < 20*streamWindow; key++ {
		r.write(key, 1)
		r.write(key, 0)
		r.Deleted(0)
		r.log = nil
	}
	if len(r.recent) > streamWindow || len(r.last) > streamWindow || len(r.older) > 2 || len(r.starts) > maxAckedStarts {
		t.Errorf("%d records, %d keys, %d older values and %d log starts", len(r.recent), len(r.last), len(r.older), len(r.starts))
	}
}

func TestAFollowerOfATieredLogMustHaveEverythingFromItsLocalStart(t *testing.T) {
	for localStart, wantLost := range map[int64]int{10: 0, 9: 1, 0: 1} {
		r := newReplica(Cleanup{})
		r.fill(20)
		snapshot := r.snapshot()
		snapshot.LocalStart, snapshot.Records = localStart, r.log[10:]
		if r.CheckSnapshot(snapshot); r.report.Violations[Lost] != wantLost || r.report.Bad() != wantLost {
			t.Errorf("records from offset 10 with the local start %d: got %v, want %d lost", localStart, r.report.Examples, wantLost)
		}
	}
}
