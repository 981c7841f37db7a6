package exec

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// rot flips a bit in a file of the partition's directory.
func (r *rig) rot(name string, at int64) {
	r.t.Helper()
	f, err := r.mem.OpenFile(r.cfg.Dir+"/"+name, os.O_RDWR, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err = f.ReadAt(b, at); err == nil {
		b[0] ^= 4
		_, err = f.WriteAt(b, at)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// scrub checks the whole log as the node does in the course of a day.
func (r *rig) scrub() *Output {
	r.t.Helper()
	for s := r.Scrubber().Begin(100); s != nil; s = r.Scrubber().Begin(100) {
		r.Scrubber().End(r.now, s, s.Run())
	}
	return r.drain()
}

// consume reads one partition's fetch at an offset.
func (r *rig) consume(o ident.Offset) (replication.Code, int) {
	res := r.Fetch(r.now, Fetch{MaxBytes: 1 << 20, MinOne: true, Fetch: replication.Fetch{Replica: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, Offset: o}})
	defer res.Records.Release()
	return res.Code, res.Records.Bytes
}

func newRotRigs(t *testing.T) (leader, follower *rig, segments []ident.Offset) {
	leader, follower = newRig(t, 1, false), newRig(t, 2, false)
	for _, r := range []*rig{leader, follower} {
		r.cfg.Log.SegmentBytes = 300
		r.open()
		r.role(1, 3, 1, 2)
	}
	for i := range 20 {
		leader.produce(1, records(fmt.Sprintf("record %d", i)).Build())
		pull(follower, leader)
	}
	for leader.HighWatermark() < 20 || follower.HighWatermark() < 20 {
		pull(follower, leader)
	}
	segments = follower.Log().Segments()
	if len(segments) < 4 {
		t.Fatalf("segments %v", segments)
	}
	return leader, follower, segments
}

// repairFrom runs attempts until one replaces nothing, and returns the bytes that the source has sent. The source's id is
// the other one of 1 and 2.
func (r *rig) repairFrom(source *rig) (sent int, last RepairOutcome) {
	r.t.Helper()
	return r.repairWith(func(request CopyRequest) (CopyResponse, CopySource) { return source.Copy(source.now, request, 100) })
}

func (r *rig) repairWith(serve func(CopyRequest) (CopyResponse, CopySource)) (sent int, last RepairOutcome) {
	r.t.Helper()
	for {
		for request, ok := r.Repairer().Begin(false, log.CleanOptions{}); ok; request, ok = r.Repairer().Next() {
			response, from := serve(request)
			var err error
			if response.Batches, err = from.Records.AppendTo(nil); err != nil {
				r.t.Fatal(err)
			}
			from.Records.Release()
			sent += len(response.Batches)
			if repair := r.Repairer().Receive(r.now, response); repair != nil {
				r.Repairer().Written(r.now, repair.Write())
			}
		}
		last = r.Repairer().End()
		if r.drain(); last.Bytes == 0 && !errors.Is(last.Err, log.ErrRepairMustWait) {
			return sent, last
		}
	}
}

func TestCorruptReplicasRepairEachOtherWithoutLosingARecord(t *testing.T) {
	leader, follower, segments := newRotRigs(t)
	want := leader.bytes(0)
	leader.rot(fmt.Sprintf("%020d.log", segments[1]), 70)
	follower.rot(fmt.Sprintf("%020d.log", segments[2]), 70)
	for _, r := range []*rig{leader, follower} {
		if out := r.scrub(); len(out.Damage) != 1 || r.Core().DirectoryAssignment() != replication.AssignLost {
			t.Fatalf("%+v, assignment %s", out, r.Core().DirectoryAssignment())
		}
		r.meta(3, 4, []ident.NodeID{1}, 1, 2)
	}
	for _, pair := range [][2]*rig{{leader, follower}, {follower, leader}} {
		r := pair[0]
		sent, _ := r.repairFrom(pair[1])
		if r.Core().DirectoryAssignment() != replication.AssignOnline || !bytes.Equal(r.bytes(0), want) || sent > 2*len(want)/20+10 {
			t.Fatalf("assignment %s after %d bytes, corrupt %v", r.Core().DirectoryAssignment(), sent, r.Log().Damage())
		}
	}
}

func TestLeaderNamesOnlyTheOffsetsThatEveryReplicaLacks(t *testing.T) {
	leader, follower, segments := newRotRigs(t)
	name := fmt.Sprintf("%020d.log", segments[1])
	if err := errors.Join(leader.Close(leader.now), leader.mem.Remove(leader.cfg.Dir+"/"+name)); err != nil {
		t.Fatal(err)
	}
	leader.cfg.Log.RecoveryPoint = 20
	leader.open()
	leader.meta(4, 5, []ident.NodeID{1}, 1, 2)
	follower.rot(name, 150) // in the second batch
	follower.scrub()
	_, outcome := leader.repairFrom(follower)
	if want := []replication.Range{{From: segments[1] + 1, To: segments[1] + 2}}; !outcome.LostKnown || !slices.Equal(outcome.Lost, want) {
		t.Fatalf("%+v, want %v to be lost; corrupt %v", outcome, want, leader.Log().Damage())
	}
	follower.FailDir(follower.now, errors.New("input/output error"))
	if _, outcome = leader.repairFrom(follower); outcome.LostKnown {
		t.Errorf("offsets count as lost although a replica has not responded: %+v", outcome)
	}
}

func TestFollowerReplicatesACorruptEndAgain(t *testing.T) {
	leader, follower, segments := newRotRigs(t)
	last := segments[len(segments)-1]
	if err := errors.Join(follower.Close(follower.now), follower.mem.Remove(fmt.Sprintf("%s/%020d.log", follower.cfg.Dir, last))); err != nil {
		t.Fatal(err)
	}
	follower.cfg.Log.RecoveryPoint = 20
	follower.open()
	follower.meta(3, 4, []ident.NodeID{1}, 2)
	if d := follower.out.Discarded; d == nil || *d != (log.Refill{From: last, To: 20}) || follower.Log().EndOffset() != last {
		t.Fatalf("discarded %+v, ends at %d", d, follower.Log().EndOffset())
	}
	follower.cfg.Log.RecoveryPoint = last
	follower.open() // A restart knows that it lacks what it had.
	follower.meta(3, 4, []ident.NodeID{1}, 2)
	if follower.Core().DirectoryAssignment() != replication.NoAssignment {
		t.Fatalf("assignment %s before it has the records again", follower.Core().DirectoryAssignment())
	}
	pull(follower, leader)
	if !follower.out.Repaired || follower.Core().DirectoryAssignment() != replication.AssignOnline || !bytes.Equal(leader.bytes(0), follower.bytes(0)) {
		t.Fatalf("%+v, assignment %s", follower.out, follower.Core().DirectoryAssignment())
	}
}

// meta is a commit with node 1 as leader.
func (r *rig) meta(leaderEpoch ident.Epoch, partitionEpoch int32, isr []ident.NodeID, lost ...ident.NodeID) {
	r.ApplyMetadata(r.now, replication.MetadataChanged{
		Leader: 1, LeaderEpoch: leaderEpoch, PartitionEpoch: partitionEpoch, Replicas: []ident.NodeID{1, 2}, ISR: isr, Lost: lost, MinISR: 1,
	})
	r.drain()
}

func TestRottenLeaderServesWhatIsWholeAndNothingElse(t *testing.T) {
	leader, _, segments := newRotRigs(t)
	// A header that can't be right is met by a read; the segment is checked at once.
	leader.rot(fmt.Sprintf("%020d.log", segments[1]), 16)
	code, _ := leader.consume(segments[1])
	if out := leader.drain(); code != replication.KafkaStorageError || len(out.Damage) != 1 || out.Failed != nil {
		t.Fatalf("code %d, %+v", code, out)
	}
	d := leader.Log().Damage()[0]
	if d.From != segments[1] || d.To != segments[1]+1 {
		t.Fatal(d)
	}
	for o := ident.Offset(0); o < 20; o++ {
		code, n := leader.consume(o)
		if inside := o >= d.From && o < d.To; inside != (code == replication.KafkaStorageError) || inside != (n == 0) {
			t.Errorf("offset %d: code %d, %d bytes", o, code, n)
		}
	}
	leader.meta(3, 4, []ident.NodeID{1}, 1)
	if p := leader.produce(1, records("still").Build()); p.Code != replication.None || leader.Core().Role() != replication.Leader {
		t.Fatalf("produce %+v as %s", p, leader.Core().Role())
	}
	if _, _, err := leader.Maintenance().DeleteOldSegments(leader.now, 1<<40, log.Limits{Ms: 1, Bytes: -1}); err != nil {
		t.Fatal(err)
	}
	if leader.drain(); leader.Log().Damaged() || leader.Core().DirectoryAssignment() != replication.AssignOnline {
		t.Fatalf("damage that retention has passed: %v, wish %s", leader.Log().Damage(), leader.Core().DirectoryAssignment())
	}
}

// A follower that shortened its log while it could still be elected would make the others truncate committed records.
func TestISRFollowerDefersATruncationThatWouldCutCorruptRecords(t *testing.T) {
	last := func(segments []ident.Offset) string { return fmt.Sprintf("%020d.log", segments[len(segments)-1]) }
	flip := func(at int64) func(*rig, []ident.Offset) { // in the last committed batch
		return func(r *rig, segments []ident.Offset) {
			chunk, err := r.Log().Read(19, 1, 20, true)
			if err != nil {
				t.Fatal(err)
			}
			defer chunk.Release()
			r.rot(last(segments), chunk.Ranges[0].Pos+at)
		}
	}
	for name, corrupt := range map[string]func(*rig, []ident.Offset){
		"base offset":       flip(7),
		"magic":             flip(16),
		"last offset delta": flip(26),
		"segment deleted while open": func(r *rig, segments []ident.Offset) {
			r.bytes(0)
			if err := r.mem.Remove(r.cfg.Dir + "/" + last(segments)); err != nil {
				t.Fatal(err)
			}
		},
		"missing segment": func(r *rig, segments []ident.Offset) {
			if err := r.mem.Remove(r.cfg.Dir + "/" + last(segments)); err != nil {
				t.Fatal(err)
			}
			r.cfg.Log.RecoveryPoint = r.Log().EndOffset()
			r.open()
		},
	} {
		t.Run(name, func(t *testing.T) {
			leader, follower, segments := newRotRigs(t)
			follower.role(2, 4, 1, 2)
			for range 8 {
				follower.produce(1, records("uncommitted").Build())
			}
			if _, err := follower.Log().Flush(); err != nil {
				t.Fatal(err)
			}
			corrupt(follower, segments)
			leader.meta(5, 10, []ident.NodeID{1, 2})
			follower.meta(5, 10, []ident.NodeID{1, 2})
			pull(follower, leader)
			if end, wish := follower.Log().EndOffset(), follower.Core().DirectoryAssignment(); end != 28 || wish != replication.AssignLost {
				t.Fatalf("in the ISR: ends at %d with wish %s, want 28 and lost", end, wish)
			}
			leader.meta(5, 11, []ident.NodeID{1}, 2)
			follower.meta(5, 11, []ident.NodeID{1}, 2)
			for range 30 {
				follower.now += ident.Instant(time.Second)
				follower.Tick(follower.now)
				pull(follower, leader)
			}
			if follower.Core().DirectoryAssignment() != replication.AssignOnline || !bytes.Equal(leader.bytes(0), follower.bytes(0)) {
				t.Fatalf("out of the ISR: ends at %d with wish %s, want the leader's log", follower.Log().EndOffset(), follower.Core().DirectoryAssignment())
			}
		})
	}
}

// The leader epochs tell followers where to truncate, and their file has no checksum.
func TestWrongDigitInTheLeaderEpochsTruncatesNothingCommitted(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		leader, follower, _ := newRotRigs(t)
		r := follower
		if onLeader {
			r = leader
		}
		wrong := []byte("0\n2\n3 0\n4 10\n") // epoch 3 has all 20 records
		if err := errors.Join(r.Close(r.now), vfs.WriteFileAtomic(r.mem, r.cfg.Dir+"/"+log.EpochCheckpointFile, wrong)); err != nil {
			t.Fatal(err)
		}
		r.cfg.Log.RecoveryPoint, r.cfg.Log.CleanShutdown = 20, true
		r.open()
		leader.meta(5, 10, []ident.NodeID{1, 2})
		follower.meta(5, 10, []ident.NodeID{1, 2})
		pull(follower, leader)
		if end := follower.Log().EndOffset(); end != 20 || r.Log().Damaged() {
			t.Errorf("on the leader %v: the follower ends at %d, want 20; corrupt: %v", onLeader, end, r.Log().Damage())
		}
	}
}

// disputeLastEpoch commits one batch in epoch 4 and restarts a replica whose file of leader epochs says 9 instead.
// It cannot tell that from a flipped bit in the batch, so it records corruption. Node 1 then leads in epoch 5.
func disputeLastEpoch(r, leader, follower *rig) {
	r.t.Helper()
	leader.meta(4, 9, []ident.NodeID{1, 2})
	follower.meta(4, 9, []ident.NodeID{1, 2})
	leader.produce(1, records("committed").Build())
	for follower.HighWatermark() < 21 {
		pull(follower, leader)
	}
	_, err := r.Log().Flush()
	if err := errors.Join(err, vfs.WriteFileAtomic(r.mem, r.cfg.Dir+"/"+log.EpochCheckpointFile, []byte("0\n2\n3 0\n9 20\n"))); err != nil {
		r.t.Fatal(err)
	}
	r.cfg.Log.RecoveryPoint = 21
	r.open()
	leader.meta(5, 10, []ident.NodeID{1, 2})
	follower.meta(5, 10, []ident.NodeID{1, 2})
	if p := leader.produce(1, records("later").Build()); p.Code != replication.None || !r.Log().Damaged() {
		r.t.Fatalf("produce: %+v; epochs %v, corrupt %v", p, r.Log().Epochs(), r.Log().Damage())
	}
}

func TestFollowerKeepsARecordWhoseEpochTheLeaderHasDropped(t *testing.T) {
	leader, follower, _ := newRotRigs(t)
	disputeLastEpoch(leader, leader, follower)
	if res, _ := pull(follower, leader); res.Diverging != (replication.EpochEnd{Epoch: 3, End: 20}) {
		t.Fatalf("the leader reported %+v, want epoch 3 to end before the corrupt batch", res.Diverging)
	}
	if end := follower.Log().EndOffset(); end != 21 {
		t.Errorf("the follower ends at %d, want 21", end)
	}
	leader.repairFrom(follower)
	follower.now += ident.Instant(time.Second)
	follower.Tick(follower.now)
	pull(follower, leader)
	if leader.Log().Damaged() || !bytes.Equal(leader.bytes(0), follower.bytes(0)) {
		t.Errorf("after the leader has copied the record, it has %v and the epochs %v", leader.Log().Damage(), leader.Log().Epochs())
	}
}

func TestFollowerFetchesARecordOfADisputedEpochAgain(t *testing.T) {
	leader, follower, _ := newRotRigs(t)
	disputeLastEpoch(follower, leader, follower)
	pull(follower, leader)
	leader.meta(5, 11, []ident.NodeID{1}, 2)
	follower.meta(5, 11, []ident.NodeID{1}, 2)
	for range 30 {
		follower.now += ident.Instant(time.Second)
		follower.Tick(follower.now)
		pull(follower, leader)
	}
	if follower.Core().DirectoryAssignment() != replication.AssignOnline || !bytes.Equal(leader.bytes(20), follower.bytes(20)) {
		t.Errorf("ends at %d with wish %s, want the leader's log", follower.Log().EndOffset(), follower.Core().DirectoryAssignment())
	}
}

func TestLeaderDefersIdempotentWritesUntilItKnowsWhatItsProducersWrote(t *testing.T) {
	sent := func(sequence int32) []byte { return records("payment").Producer(9, 0, sequence).Build() }
	for _, copyExists := range []bool{true, false} {
		leader, follower, _ := newRotRigs(t)
		if err := leader.Log().Roll(); err != nil {
			t.Fatal(err)
		}
		first := leader.produce(1, sent(0))
		if copyExists {
			pull(follower, leader)
			pull(follower, leader)
		}
		if err := leader.Close(leader.now); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"00000000000000000020.log", "00000000000000000021.snapshot"} {
			if err := leader.mem.Remove(leader.cfg.Dir + "/" + name); err != nil {
				t.Fatal(err)
			}
		}
		leader.cfg.Log.RecoveryPoint = 21
		leader.open()
		leader.meta(4, 5, []ident.NodeID{1}, 1, 2)
		if early := leader.produce(1, sent(0)); early.Code != replication.KafkaStorageError {
			t.Fatalf("a retry before the repair: %+v", early)
		}
		leader.repairFrom(follower)
		if retry := leader.produce(1, sent(0)); retry.Code != replication.None || (retry.Base == first.Base) != copyExists {
			t.Errorf("with a copy: %v; the batch was at offset %d, and its retry got %+v", copyExists, first.Base, retry)
		}
	}
}

func TestCopyThatIsCompactedTooDifferentlyDelaysNeitherLaterRangesNorWrites(t *testing.T) {
	for _, lose := range []bool{false, true} {
		leader, follower, segments := newRotRigs(t)
		unusable, usable, last := segments[1], segments[2], segments[3]
		if err := leader.Close(leader.now); err != nil {
			t.Fatal(err)
		}
		for _, base := range []ident.Offset{unusable, usable, last} {
			leader.rot(fmt.Sprintf("%020d.log", base), 70)
		}
		var wantLost []replication.Range
		if lose {
			follower.rot(fmt.Sprintf("%020d.log", last), 70)
			follower.scrub()
			wantLost = []replication.Range{{From: last, To: last + 1}}
		}
		for _, o := range append(segments[1:], 20) {
			if err := leader.mem.Remove(fmt.Sprintf("%s/%020d.snapshot", leader.cfg.Dir, o)); err != nil {
				t.Fatal(err)
			}
		}
		leader.cfg.Log.RecoveryPoint = 20
		leader.open()
		leader.scrub()
		if err := leader.Log().Truncate(19); err != nil || !leader.Log().LacksProducerState() {
			t.Fatalf("the replay has not skipped %v: %v", leader.Log().Damage(), err)
		}
		leader.meta(4, 5, []ident.NodeID{1}, 1, 2)
		serve := func(request CopyRequest) (CopyResponse, CopySource) {
			if request.From != unusable {
				return follower.Copy(follower.now, request, 100)
			}
			request.From++ // as if the record had been a tombstone
			response, source := follower.Copy(follower.now, request, 100)
			response.Compaction.RemovedBelow = request.From
			return response, source
		}
		_, outcome := leader.repairWith(serve)
		if d := leader.Log().Damage(); len(d) != 1+len(wantLost) || d[0].From != unusable {
			t.Errorf("corrupt: %v, want offset %d and %v", d, unusable, wantLost)
		}
		if !outcome.LostKnown || !slices.Equal(outcome.Lost, wantLost) {
			t.Errorf("%+v, want %v to be lost", outcome, wantLost)
		}
		if p := leader.produce(1, records("payment").Producer(9, 0, 0).Build()); p.Code != replication.None {
			t.Errorf("an idempotent write: %+v", p)
		}
	}
}

// newLossRigs returns replicas that both have a corrupt batch at an offset.
func newLossRigs(t *testing.T, offset func(segments []ident.Offset) ident.Offset) (leader, follower *rig, lost ident.Offset) {
	leader, follower, segments := newRotRigs(t)
	lost = offset(segments)
	for _, r := range []*rig{leader, follower} {
		r.rot(fmt.Sprintf("%020d.log", lost), 70)
		r.scrub()
		r.meta(3, 4, []ident.NodeID{1}, 1, 2)
	}
	leader.repairFrom(follower)
	if got := leader.Repairer().Lost(); !slices.Equal(got, []replication.Range{{From: lost, To: lost + 1}}) {
		t.Fatalf("lost %v, want offset %d", got, lost)
	}
	return leader, follower, lost
}

func TestAcceptedLossRepairsEveryReplica(t *testing.T) {
	for i := range 3 {
		leader, follower, lost := newLossRigs(t, func(s []ident.Offset) ident.Offset { return s[i*(len(s)-1)/2] })
		later := leader.bytes(lost + 1)
		leader.Repairer().AcceptLoss()
		leader.repairFrom(follower)
		follower.repairFrom(leader)
		for _, r := range []*rig{leader, follower} {
			if r.Log().Damaged() || r.Log().StartOffset() != 0 || !bytes.Equal(r.bytes(lost+1), later) {
				t.Fatalf("offset %d: corrupt %v, starts at %d", lost, r.Log().Damage(), r.Log().StartOffset())
			}
		}
		leader.cfg.Log.RecoveryPoint = 20
		leader.open()
		if leader.scrub(); leader.Log().Damaged() || !bytes.Equal(leader.bytes(0), follower.bytes(0)) {
			t.Errorf("offset %d: after a restart, the logs differ; corrupt %v", lost, leader.Log().Damage())
		}
	}
}

func TestAcceptedLossCoversOnlyWhatIsStillKnownToBeLost(t *testing.T) {
	second := func(s []ident.Offset) ident.Offset { return s[1] }
	for name, change := range map[string]func(leader, follower *rig){
		"a silent source": func(leader, _ *rig) {
			leader.repairWith(func(CopyRequest) (CopyResponse, CopySource) {
				return CopyResponse{Code: replication.NetworkException}, CopySource{}
			})
		},
		"a new leader epoch": func(leader, _ *rig) { leader.meta(4, 5, []ident.NodeID{1}, 1, 2) },
	} {
		leader, follower, _ := newLossRigs(t, second)
		leader.Repairer().AcceptLoss()
		change(leader, follower)
		leader.repairFrom(follower)
		if leader.repairFrom(follower); !leader.Log().Damaged() {
			t.Errorf("the acceptance has outlasted %s", name)
		}
	}

	leader, follower, _ := newLossRigs(t, second)
	leader.Repairer().AcceptLoss()
	for _, r := range []*rig{leader, follower} {
		r.rot(fmt.Sprintf("%020d.log", 0), 70)
		r.scrub()
	}
	if _, outcome := leader.repairFrom(follower); !slices.Equal(outcome.Lost, []replication.Range{{From: 0, To: 1}}) {
		t.Errorf("%+v, want only the later loss to remain", outcome)
	}

	leader, _, lost := newLossRigs(t, second)
	restored, _, _ := newRotRigs(t)
	leader.Repairer().AcceptLoss()
	if leader.repairFrom(restored); !bytes.Equal(leader.bytes(lost), restored.bytes(lost)) {
		t.Error("the leader has not used a copy that appeared after the acceptance")
	}
}

func TestAcceptedLossKeepsTheLeaderEpochs(t *testing.T) {
	r := newRig(t, 1, false)
	r.open()
	for e := range ident.Epoch(3) {
		r.meta(e+1, int32(e+1), []ident.NodeID{1}, 1)
		r.produce(1, records("a", "b").Build())
	}
	want := r.Epochs()
	for i := range int64(3) {
		r.rot(fmt.Sprintf("%020d.log", 0), i*r.Log().Size()/3+70)
	}
	r.scrub()
	r.repairFrom(r)
	r.Repairer().AcceptLoss()
	r.repairFrom(r)
	if r.Log().Damaged() || r.Log().EndOffset() != 6 || !slices.Equal(r.Epochs(), want) || len(r.bytes(0)) != 3*batch.HeaderSize {
		t.Errorf("corrupt %v, epochs %v, want %v; %d bytes", r.Log().Damage(), r.Epochs(), want, len(r.bytes(0)))
	}
}
