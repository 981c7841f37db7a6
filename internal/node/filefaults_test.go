package node

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
)

var faultSeed = flag.Uint64("fault-seed", 1, "selects the flipped bits, the truncations, and the cases of -short")

type fileFault string

const (
	removed   fileFault = "removed"
	emptied   fileFault = "emptied"
	truncated fileFault = "truncated"
	flipped   fileFault = "flipped"
	outdated  fileFault = "outdated" // replaced by an older copy
)

var fileFaults = []fileFault{removed, emptied, truncated, flipped, outdated}

const segmentKind = "N.log"

var (
	offsetInName  = regexp.MustCompile(`^\d{20}`)
	idInName      = regexp.MustCompile(`^(topic|journal)-[\w-]+`)
	epochInName   = regexp.MustCompile(`-\d{10}\.`)
	temporaryName = regexp.MustCompile(`^\.lock$|\.tmp$|\.(log|\w*index|snapshot|checkpoint)\.(deleted|cleaned|swap|part)$`)
)

// kindOf returns a file's name as docs/internals.md has it.
func kindOf(name string) string {
	name = offsetInName.ReplaceAllString(name, "N")
	return epochInName.ReplaceAllString(idInName.ReplaceAllString(name, "$1-ID"), "-EPOCH.")
}

// filesByKind returns the paths of a directory's files, in order.
func filesByKind(disk vfs.FS, dir string) map[string][]string {
	kinds := map[string][]string{}
	entries, _ := disk.ReadDir(dir) // A missing directory has none.
	for _, entry := range entries {
		if kind := kindOf(entry.Name()); !entry.IsDir() && !temporaryName.MatchString(kind) {
			kinds[kind] = append(kinds[kind], filepath.Join(dir, entry.Name()))
		}
	}
	return kinds
}

// expectKnownKinds fails if the volumes have a file that the documentation lacks. The faults apply to all kinds that exist.
func (r *faultRig) expectKnownKinds() {
	r.t.Helper()
	page, err := os.ReadFile("../../docs/internals.md")
	r.must(err)
	known := strings.Fields(strings.ReplaceAll(strings.Split(string(page), "```")[1], ",", ""))
	var walk func(disk vfs.FS, dir string)
	walk = func(disk vfs.FS, dir string) {
		for kind, paths := range filesByKind(disk, dir) {
			if !slices.Contains(known, kind) {
				r.t.Fatalf("%s is a new kind of file; list it in docs/internals.md", paths[0])
			}
		}
		entries, err := disk.ReadDir(dir)
		r.must(err)
		for _, entry := range entries {
			if entry.IsDir() {
				walk(disk, filepath.Join(dir, entry.Name()))
			}
		}
	}
	for id, disk := range r.disks {
		walk(disk, filepath.Dir(r.nodes[id].config.DataDir))
	}
}

// inflict applies a fault to a broker's file, and describes it. place selects the byte as a fraction of the size.
func (r *faultRig) inflict(id ident.NodeID, path string, fault fileFault, place float64) string {
	disk := r.disks[id]
	data, err := vfs.ReadFile(disk, path)
	r.must(err)
	what := fmt.Sprintf("%s %s on %d", strings.TrimLeft(filepath.Base(path), "0"), fault, id)
	earlier := filesByKind(r.older[id], filepath.Dir(path))[kindOf(filepath.Base(path))]
	at := int(place * float64(len(data)))
	switch {
	case fault == removed:
		r.must(disk.Remove(path))
		return what
	case fault == outdated && log.IsMark(path) && len(earlier) == 1: // Its name is its content.
		r.must(disk.Remove(path))
		path = earlier[0]
	case fault == outdated:
		data = r.olderCopy(id, path, data)
	case fault == emptied || len(data) == 0:
		data = nil
	case fault == truncated:
		data, what = data[:at], fmt.Sprintf("%s at %d", what, at)
	default:
		bit := r.rng.IntN(8)
		if data[at] >= '0' && data[at] <= '9' && filepath.Ext(path) != ".log" { // Another digit is the hardest to detect.
			bit %= 3
		}
		data[at] ^= 1 << bit
		what = fmt.Sprintf("%s at %d.%d", what, at, bit)
	}
	r.must(vfs.WriteFile(disk, path, data, true))
	return what
}

// olderCopy returns a file as it was at the previous stop, or earlier.
func (r *faultRig) olderCopy(id ident.NodeID, path string, current []byte) []byte {
	older, err := vfs.ReadFile(r.older[id], path)
	switch {
	case filepath.Base(path) == log.PartitionMetadataFile: // of an earlier topic with the same name
		return fmt.Append(nil, "version: 0\ntopic_id: ", ident.UUID{0: 1, 7: 2, 15: 3})
	case err == nil && !bytes.Equal(older, current):
		return older
	case filepath.Ext(path) == ".log" && len(current) > 0:
		first, _, _, err := batch.Next(current)
		r.must(err)
		return first
	}
	return current
}

// batches returns the batches of a replica, by file and position. Unlike stored, it is for a directory without faults.
func (r *faultRig) batches(id ident.NodeID, s *subject) (found []storedBatch) {
	for _, path := range filesByKind(r.disks[id], r.dir(id, s))[segmentKind] {
		data, err := vfs.ReadFile(r.disks[id], path)
		r.must(err)
		for rest := data; len(rest) > 0; {
			b := storedBatch{broker: id, path: path, file: data, position: len(data) - len(rest)}
			b.raw, rest, b.header, err = batch.Next(rest)
			r.must(err)
			found = append(found, b)
		}
	}
	return found
}

type storedBatch struct {
	broker    ident.NodeID
	path      string
	position  int
	file, raw []byte
	header    batch.Header
}

// The replicas that a replicaCase affects.
const (
	onLeader    = "leader"
	onFollower  = "follower"
	scattered   = "scattered"  // on all, in different places
	inSamePlace = "same place" // on all
)

// replicaCase is a fault of one kind of file in a partition's directories.
type replicaCase struct {
	kind   string
	fault  fileFault
	spread string
	// file selects the first, a middle or the last of the kind's files, from 0 to 2.
	file int
}

// apply inflicts a case on a stopped partition, and notes the records that lose their last intact copy.
func (r *faultRig) apply(s *subject, c replicaCase) {
	p := r.state(s)
	leader := p.Leader
	if s.topic == r.deleted.Name {
		leader = r.deleted.Assignment(r.metadata.Image())[s.index].InSync[0]
	} else if leader == ident.NoNode {
		leader = p.LastKnownELR[0]
	}
	victims := map[string][]ident.NodeID{onLeader: {leader}, onFollower: {(leader + 1) % 3}, scattered: threeBrokers, inSamePlace: threeBrokers}[c.spread]
	var batches []storedBatch
	lost := map[int64]string{}
	for _, id := range threeBrokers {
		stored, err := r.stored(id, s)
		r.must(err)
		maps.Copy(lost, stored)
		batches = append(batches, r.batches(id, s)...)
	}
	maps.DeleteFunc(lost, func(offset int64, _ string) bool { return offset < s.start })
	s.offsets = slices.Sorted(maps.Keys(lost))
	for i, id := range victims {
		file, place := (c.file+i)%3, r.rng.Float64()
		if c.spread == inSamePlace {
			file, place = c.file, 0.6 // within the records of the second batch
		}
		if paths := filesByKind(r.disks[id], r.dir(id, s))[c.kind]; len(paths) > 0 {
			s.faults = append(s.faults, r.inflict(id, paths[file*(len(paths)-1)/2], c.fault, place))
		}
	}
	for _, b := range batches {
		data, _ := vfs.ReadFile(r.disks[b.broker], b.path)
		// A copy from before a compaction counts for nothing, because it can hold deleted keys.
		stale := s.topic == compactedTopic && c.fault == outdated && b.header.BaseOffset < ident.Offset(s.activeBase()) && !bytes.Equal(data, b.file)
		if bytes.Contains(data, b.raw) && !stale {
			maps.DeleteFunc(lost, func(offset int64, _ string) bool {
				return int64(b.header.BaseOffset) <= offset && offset < int64(b.header.NextOffset())
			})
		}
	}
	if s.topic == tieredTopic { // The bucket has the sealed segments.
		maps.DeleteFunc(lost, func(offset int64, _ string) bool { return offset < s.activeBase() })
	}
	s.lost = slices.Sorted(maps.Keys(lost))
}

// replicaCases returns all cases for the files that a topic's partitions have, those of the segments first.
func (r *faultRig) replicaCases(s *subject) (ofSegments, others []replicaCase) {
	for _, kind := range slices.Sorted(maps.Keys(filesByKind(r.disks[0], r.dir(0, s)))) {
		for _, fault := range fileFaults {
			for _, spread := range []string{onLeader, onFollower, scattered} {
				if kind != segmentKind {
					others = append(others, replicaCase{kind, fault, spread, r.rng.IntN(3)})
					continue
				}
				for file := range 3 {
					ofSegments = append(ofSegments, replicaCase{kind, fault, spread, file})
				}
			}
			for file := 0; file < 3 && kind == segmentKind; file++ {
				// An unflushed end that all replicas lack after a kill looks like a power loss, and leads to an unclean election.
				if unflushed := r.kill && file == 2 && s.topic != undoneTopic; !unflushed || fault == flipped {
					ofSegments = append(ofSegments, replicaCase{kind, fault, inSamePlace, file})
				}
			}
		}
	}
	return ofSegments, others
}

func afterStopAndKill(t *testing.T, test func(t *testing.T, kill bool)) {
	t.Run("stop", func(t *testing.T) { t.Parallel(); test(t, false) })
	t.Run("kill", func(t *testing.T) { t.Parallel(); test(t, true) })
}

// Each case has its own partition. With -short, a sample of the cases runs, of which half are those of segments.
func TestRecordsSurviveEveryFaultOfAReplicasFiles(t *testing.T) {
	afterStopAndKill(t, func(t *testing.T, kill bool) {
		if testing.Short() {
			testReplicaFaults(t, kill, 24, everyTopicKind...)
			return
		}
		for _, topic := range everyTopicKind {
			t.Run(topic, func(t *testing.T) { testReplicaFaults(t, kill, 240, topic) })
		}
	})
}

func testReplicaFaults(t *testing.T, kill bool, partitions int, topics ...string) {
	r := newFaultRig(t, kill, int32(partitions), topics)
	r.stopBrokers(kill)
	r.expectKnownKinds()
	for subjects := range slices.Chunk(r.subjects, partitions) {
		ofSegments, others := r.replicaCases(subjects[0])
		if testing.Short() {
			ofSegments, others = sample(r.rng, ofSegments, partitions/2), sample(r.rng, others, partitions/2)
		}
		cases := slices.Concat(ofSegments, others)
		if len(cases) > partitions {
			t.Fatalf("%d cases need more partitions", len(cases))
		}
		for i, c := range cases {
			r.apply(subjects[i], c)
		}
		t.Logf("%s: %d cases", subjects[0].topic, len(cases))
	}
	r.startBrokers()
	r.verify()
	r.writeWave()
	r.readAll("after a write")
}

func sample[T any](rng *rand.Rand, all []T, n int) []T {
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(n, len(all))]
}

// volumeCase is a fault of a file that all partitions share.
type volumeCase struct {
	dir, kind string // dir is relative to the volume
	fault     fileFault
	brokers   []ident.NodeID
}

func (r *faultRig) volumeCases(dirs ...string) (cases []volumeCase) {
	for _, dir := range dirs {
		for _, kind := range slices.Sorted(maps.Keys(r.volumeFiles(0, dir))) {
			for _, fault := range fileFaults {
				cases = append(cases, volumeCase{dir, kind, fault, []ident.NodeID{ident.NodeID(len(cases) % 3)}}, volumeCase{dir, kind, fault, threeBrokers})
			}
		}
	}
	return sample(rand.New(rand.NewPCG(*faultSeed, 2)), cases, len(cases)) // All clusters must get the same order.
}

func (r *faultRig) volumeFiles(id ident.NodeID, dir string) map[string][]string {
	return filesByKind(r.disks[id], filepath.Join(filepath.Dir(r.nodes[id].config.DataDir), dir))
}

// These files belong to all partitions, so each round restarts the brokers with 1 case of the metadata log, and 1 of the
// other files. 3 clusters share the rounds. With -short, one cluster runs 2 rounds.
func TestRecordsSurviveEveryFaultOfAVolumesFiles(t *testing.T) {
	afterStopAndKill(t, func(t *testing.T, kill bool) {
		if testing.Short() {
			testVolumeFaults(t, kill, func(round int) bool { return round < 2 })
			return
		}
		for shard := range 3 {
			t.Run(fmt.Sprint(shard), func(t *testing.T) {
				t.Parallel()
				testVolumeFaults(t, kill, func(round int) bool { return round%3 == shard })
			})
		}
	})
}

func testVolumeFaults(t *testing.T, kill bool, runs func(round int) bool) {
	r := newFaultRig(t, kill, 1, everyTopicKind, func(c *testCluster) { c.shared.Snapshots = Snapshots{MaxNewBytes: 20_000, RetentionBytes: 1} })
	r.stopBrokers(kill)
	r.expectKnownKinds()
	lists := [][]volumeCase{r.volumeCases("data", "metadata"), r.volumeCases(filepath.Join("metadata", log.DirName(ident.MetadataTopic, 0)))}
	for round := range max(len(lists[0]), len(lists[1])) {
		if !runs(round) || t.Failed() {
			continue
		}
		intact := r.copyDisks()
		var faults []string
		for _, cases := range lists {
			c := cases[round%len(cases)]
			for _, id := range c.brokers {
				if paths := r.volumeFiles(id, c.dir)[c.kind]; len(paths) > 0 {
					faults = append(faults, c.dir+"/"+r.inflict(id, paths[r.rng.IntN(len(paths))], c.fault, r.rng.Float64()))
				}
			}
		}
		t.Logf("round %d: %s", round, strings.Join(faults, ", "))
		r.older = intact
		r.startBrokers()
		r.verify()
		r.writeWave()
		r.stopBrokers(kill)
	}
}

// oneFault applies a case to the only partition of a topic, and verifies it.
func oneFault(t *testing.T, topic string, c replicaCase) {
	r := newFaultRig(t, false, 1, []string{topic})
	r.stopBrokers(false)
	r.apply(r.subjects[0], c)
	r.startBrokers()
	r.verify()
}

func TestReplicaThatLostItsOldestSegmentDoesNotEmptyTheOthers(t *testing.T) {
	t.Parallel()
	oneFault(t, plainTopic, replicaCase{segmentKind, removed, onLeader, 0})
}

func TestCorruptTopicIDDoesNotDeleteAReplica(t *testing.T) {
	t.Parallel()
	oneFault(t, plainTopic, replicaCase{log.PartitionMetadataFile, outdated, scattered, 0})
}

// The brokers keep running, so the former leader has already reported its replica as intact.
func TestUndoDoesNotTrustAKeptReplicaThatLostASegment(t *testing.T) {
	t.Parallel()
	r := newFaultRig(t, false, 1, []string{undoneTopic})
	s := r.subjects[0]
	former := r.state(s).Leader
	r.deleted = r.delete(undoneTopic, threeBrokers...)
	r.apply(s, replicaCase{segmentKind, removed, onLeader, 0})
	r.undoDeletion()
	if leader := r.state(s).Leader; leader == former {
		t.Errorf("the undo has elected broker %d", leader)
	}
	r.verify()
}

// The brokers keep running, and no replica is intact.
func TestReplicasWithScatteredCorruptionRepairEachOther(t *testing.T) {
	t.Parallel()
	r := newFaultRig(t, false, 1, []string{plainTopic})
	s := r.subjects[0]
	for _, id := range threeBrokers {
		b := r.batches(id, s)[3+id]
		file, err := r.disks[id].OpenFile(b.path, os.O_RDWR, 0)
		r.must(err)
		_, err = file.WriteAt([]byte{b.raw[100] ^ 1}, int64(b.position+100))
		r.must(err)
		r.must(file.Close())
	}
	r.verify()
	r.writeWave()
	r.readAll("after a write")
}

func TestUndoSurvivesTheLossOfNotesAndOfAKeptDirectory(t *testing.T) {
	t.Parallel()
	r := newFaultRig(t, false, 1, []string{undoneTopic})
	s := r.subjects[0]
	r.deleted = r.delete(undoneTopic, threeBrokers...)
	r.mustStop(0)
	for _, note := range []string{"deleted-replica.json", "deleted-replica-copy.json"} {
		r.must(r.disks[0].Remove(filepath.Join(r.dir(0, s), note)))
	}
	r.start(0)
	r.eventually("broker 0 keeps its replica as a suspect one", wait.True(func() bool {
		holding, _ := r.deleted.Holding(r.metadata.Image(), 0)
		return holding.Replicas == string(deletedtopic.Suspect)
	}))
	r.must(r.disks[1].RemoveAll(r.dir(1, s)))
	r.undoDeletion()
	r.verify()
}

func TestBrokersKeepTheirRecordsWithoutTheirMetadataDirectories(t *testing.T) {
	t.Parallel()
	r := newFaultRig(t, false, 1, []string{plainTopic})
	r.stopBrokers(false)
	for id, disk := range r.disks {
		r.must(disk.RemoveAll(r.nodes[id].config.MetadataDir))
	}
	r.startBrokers()
	r.verify()
}
