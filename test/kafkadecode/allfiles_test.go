//go:build kafkadecode

package kafkadecode

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// writer fills one log.
type writer struct {
	t     *testing.T
	log   *log.Log
	clock int64
	next  map[int64]int32 // sequence numbers
}

func openWriter(t *testing.T, dir string, settings log.Settings) *writer {
	t.Helper()
	l, _, err := log.Open(vfs.OS(), dir, log.Config{Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	return &writer{t, l, 1_700_000_000_000, map[int64]int32{}}
}

func (w *writer) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// append writes n batches of three records in one leader epoch; producers take turns.
func (w *writer) append(n int, epoch ident.Epoch) {
	w.t.Helper()
	for i := range n {
		id := int64(i % 3)
		b := batch.NewBuilder(0, 0, w.clock).Producer(id, 0, w.next[id])
		w.next[id] += 3
		for k := range 3 {
			b.AppendAt(w.clock+int64(k), fmt.Appendf(nil, "key-%d", (i+k)%10), []byte(strings.Repeat("value ", i%30)), batch.RecordHeader{Key: "h", Value: []byte("v")})
		}
		_, err := w.log.AppendAsLeader(b.Build(), epoch)
		w.must(err)
		w.clock += 100
	}
}

func (w *writer) flush() {
	w.t.Helper()
	_, err := w.log.Flush()
	w.must(err)
}

func (w *writer) segments(atLeast int) {
	w.t.Helper()
	if n := len(w.log.Segments()); n < atLeast {
		w.t.Fatalf("%d segments, want %d", n, atLeast)
	}
}

// Every kind of file that lies in a data directory, after everything that can happen to a log, is read by the class of
// Apache Kafka that reads it in a broker, and says there what we wrote.
func TestKafkaReadsEveryKindOfFileOfADataDirectory(t *testing.T) {
	data := t.TempDir()
	dir := func(i int32) string { return filepath.Join(data, log.DirName("orders", i)) }
	small := log.Settings{SegmentBytes: 8000, IndexIntervalBytes: 400}

	bySize := openWriter(t, dir(0), small)
	bySize.append(100, 0)
	bySize.append(60, 3)
	bySize.segments(5)
	truncation := bySize.log.Segments()[3] + 6 // on a batch boundary
	bySize.must(bySize.log.Truncate(truncation))
	bySize.next = map[int64]int32{}
	bySize.append(0, 4)
	b := batch.NewBuilder(0, 0, bySize.clock).Producer(9, 0, 0).Append(nil, []byte("after the truncation")).Build()
	_, err := bySize.log.AppendAsLeader(b, 5)
	bySize.must(err)
	start := bySize.log.Segments()[1] + 4 // within a segment
	bySize.must(bySize.log.SetStartOffset(start))

	byTime := openWriter(t, dir(1), log.Settings{SegmentMs: 2000, IndexIntervalBytes: 400})
	byTime.append(100, 1)
	byTime.segments(4)

	compacted := openWriter(t, dir(2), log.Settings{SegmentBytes: 8000, IndexIntervalBytes: 400, Compaction: log.Compaction{Enabled: true}})
	compacted.append(150, 2)
	compacted.flush()
	before := compacted.log.Size()
	clean, err := compacted.log.BeginClean(compacted.clock, compacted.log.EndOffset(), log.CleanOptions{Map: log.NewOffsetMap(1 << 20)})
	compacted.must(err)
	done, err := compacted.log.EndClean(clean, clean.Run())
	compacted.must(err)
	if !done || compacted.log.Size() > before/2 {
		t.Fatalf("compacted %v: %d bytes of %d", done, compacted.log.Size(), before)
	}
	compacted.append(20, 2)

	emptied := openWriter(t, dir(3), small)
	emptied.append(50, 0)
	emptied.must(emptied.log.TruncateFully(77))

	recoveryPoints, starts, cleaned := map[log.TopicIndex]ident.Offset{}, map[log.TopicIndex]ident.Offset{}, map[log.TopicIndex]ident.Offset{}
	topicID := ident.UUID{1, 2, 3, 4}
	var want []string
	for i, w := range []*writer{bySize, byTime, compacted, emptied} {
		w.must(log.WritePartitionMetadata(vfs.OS(), dir(int32(i)), topicID))
		for _, e := range w.log.Epochs() {
			want = append(want, fmt.Sprintf("orders-%d/leader-epoch-checkpoint: %d %d", i, e.Epoch, e.Start))
		}
		want = append(want, fmt.Sprintf("orders-%d/partition.metadata: 0 %s", i, topicID))
		w.must(w.log.Close())
		at := log.TopicIndex{Topic: "orders", Index: int32(i)}
		recoveryPoints[at], starts[at], cleaned[at] = w.log.EndOffset(), w.log.StartOffset(), w.log.CleanOffset()
	}
	for name, offsets := range map[string]map[log.TopicIndex]ident.Offset{
		log.RecoveryPointCheckpointFile: recoveryPoints, log.HighWatermarkCheckpointFile: recoveryPoints,
		log.LogStartCheckpointFile: starts, "cleaner-offset-checkpoint": cleaned,
	} {
		if err := log.WriteOffsetCheckpoint(vfs.OS(), data, name, offsets); err != nil {
			t.Fatal(err)
		}
		for at, o := range offsets {
			want = append(want, fmt.Sprintf("%s: orders-%d %d", name, at.Index, o))
		}
	}
	meta := log.MetaProperties{ClusterID: "S2Fma2FEZWNvZGUtLS0tMQ", NodeID: 7, DirectoryID: ident.UUID{9, 9}}
	if err := log.WriteMetaProperties(vfs.OS(), data, meta); err != nil {
		t.Fatal(err)
	}
	if err := log.WriteCleanShutdown(vfs.OS(), data, 42); err != nil {
		t.Fatal(err)
	}
	want = append(want, "meta.properties: S2Fma2FEZWNvZGUtLS0tMQ 7 "+meta.DirectoryID.String(), ".kafka_cleanshutdown: 42")
	slices.Sort(want)

	mustDecode(t, dir(0), dir(1), dir(3))
	t.Setenv("COMPACTED", "yes")
	mustDecode(t, dir(2))
	if got := smallFiles(t, data); !slices.Equal(got, want) {
		t.Errorf("Kafka reads\n%s\nwe wrote\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// smallFiles are the lines of SmallFiles.java.
func smallFiles(t *testing.T, dir string) []string {
	t.Helper()
	out, err := exec.Command(script("run.sh"), script("SmallFiles.java"), dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var lines []string
	for line := range strings.Lines(strings.ReplaceAll(string(out), dir+"/", "")) {
		lines = append(lines, strings.TrimSpace(line))
	}
	slices.Sort(lines)
	return lines
}

func TestTheJudgeOfSmallFilesIsNotBlind(t *testing.T) {
	for name, content := range map[string]string{
		log.RecoveryPointCheckpointFile: "0\n2\norders 0 5\n",
		log.EpochCheckpointFile:         "0\n2\n5 1\n",
		log.PartitionMetadataFile:       "version: 1\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA",
		log.CleanShutdownFile:           "{}",
		log.MetaPropertiesFile:          "version=1\nnode.id=x\n",
		"quorum-state":                  "{}",
	} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, name), []byte(content))
		if status, out := decode(t, dir); status != 1 {
			t.Errorf("%s: status %d:\n%s", name, status, out)
		}
	}
	dir := t.TempDir()
	raw, err := os.ReadFile(golden + "/single/node1/orders-0/00000000000000000000.index")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"00000000000000000000.log", "00000000000000000000.timeindex"} {
		content, err := os.ReadFile(golden + "/single/node1/orders-0/" + file)
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, file), content)
	}
	raw[7] ^= 64
	write(t, filepath.Join(dir, "00000000000000000000.index"), raw)
	if status, out := decode(t, dir); status != 1 {
		t.Errorf("an index that leads astray: status %d:\n%s", status, out)
	}
}
