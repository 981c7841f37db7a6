package points

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var backedUpCluster = ident.UUID{0: 7}

func imageAt(t testing.TB, offset ident.Offset) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range []metadata.Record{
		&metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{0: 1}},
		&metadata.PartitionRecord{TopicID: ident.UUID{0: 1}, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, LeaderEpoch: ident.Epoch(offset)},
	} {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(offset, 3)
}

func upload(t *testing.T, store objstore.Store, offset ident.Offset, atMs int64) {
	t.Helper()
	if err := UploadMetadata(t.Context(), store, imageAt(t, offset), backedUpCluster, atMs); err != nil {
		t.Fatal(err)
	}
}

func wantLatest(t *testing.T, store objstore.Store, offset ident.Offset, atMs int64) {
	t.Helper()
	b, err := LatestMetadata(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	if !b.Image.Equal(imageAt(t, offset)) || b.AtMs != atMs || b.ClusterID != backedUpCluster {
		t.Fatalf("got %s of cluster %s, want %s", b.name(), b.ClusterID, MetadataName(offset, atMs))
	}
}

func encoded(t testing.TB) []byte {
	t.Helper()
	data, err := MetadataBackup{Image: imageAt(t, 10), ClusterID: backedUpCluster, AtMs: 1}.encode()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestHighestOffsetWinsAndThenTheLaterTime(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	upload(t, store, 100, 5)
	upload(t, store, 100, 5)
	upload(t, store, 100, 10)
	for atMs := range int64(2 * kept) { // a stale broker
		upload(t, store, 99, 1000+atMs)
	}
	wantLatest(t, store, 100, 10)
	if keys := store.Keys(); len(keys) != kept {
		t.Errorf("the store has %v, want %d objects", keys, kept)
	}
}

func TestLatestSkipsInvalidObjects(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	if _, err := LatestMetadata(t.Context(), store); !errors.Is(err, ErrNoBackup) {
		t.Fatalf("an empty store: %v", err)
	}
	upload(t, store, 20, 2)
	upload(t, store, 30, 3)
	store.Corrupt(snapshotDir+MetadataName(30, 3), 10)
	for key, data := range map[string][]byte{MetadataName(40, 4): encoded(t), MetadataName(50, 5): {}, "notes.txt": {1}} {
		if err := store.Create(t.Context(), snapshotDir+key, data); err != nil {
			t.Fatal(err)
		}
	}
	wantLatest(t, store, 20, 2)
	store.Corrupt(snapshotDir+MetadataName(20, 2), 100)
	if _, err := LatestMetadata(t.Context(), store); !errors.Is(err, ErrNoBackup) {
		t.Fatalf("only invalid objects: %v", err)
	}
}

func TestOutageDoesNotSelectOlderMetadata(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	upload(t, store, 20, 2)
	upload(t, store, 30, 3)
	outage := errors.New("timeout")
	store.Intercept = func(_ storetest.Op, key string, do func() error) error {
		if strings.HasSuffix(key, MetadataName(30, 3)) {
			return outage
		}
		return do()
	}
	if _, err := LatestMetadata(t.Context(), store); !errors.Is(err, outage) || errors.Is(err, ErrNoBackup) {
		t.Fatalf("got %v, want the store's error", err)
	}
}

func TestPinnedCopyIsSeparateFromTheOwnBackups(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	if err := Pin(t.Context(), store, MetadataBackup{Image: imageAt(t, 900), ClusterID: ident.UUID{0: 8}, AtMs: 9}); err != nil {
		t.Fatal(err)
	}
	upload(t, store, 20, 2)
	wantLatest(t, store, 20, 2)
	if b, err := Pinned(t.Context(), store, 900, 9); err != nil || !b.Image.Equal(imageAt(t, 900)) {
		t.Fatalf("the pinned copy: %+v, %v", b, err)
	}
	if err := Unpin(t.Context(), store); err != nil || !slices.Equal(store.Keys(), []string{snapshotDir + MetadataName(20, 2)}) {
		t.Fatalf("after Unpin: %v, %v", store.Keys(), err)
	}
}

func TestEveryChangedOrMissingByteIsDetected(t *testing.T) {
	data := encoded(t)
	for i := range data {
		changed := slices.Clone(data)
		changed[i] ^= 0x10
		for _, corrupt := range [][]byte{changed, data[:i]} {
			if _, err := decode(bytes.NewReader(corrupt), int64(len(corrupt))); !errors.Is(err, errInvalid) {
				t.Fatalf("byte %d of %d: %v", i, len(corrupt), err)
			}
		}
	}
}

func TestABackupOfTheFirstVersionIsRead(t *testing.T) {
	image := imageAt(t, 10)
	data, err := MetadataBackup{Image: image, ClusterID: backedUpCluster, AtMs: 1}.encode()
	if err != nil {
		t.Fatal(err)
	}
	data = data[:len(data)-checksumBytes]
	binary.BigEndian.PutUint16(data[len(magic):], firstVersion)
	data = binary.BigEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
	if b, err := decode(bytes.NewReader(data), int64(len(data))); err != nil || !b.Image.Equal(image) {
		t.Errorf("it reads differently: %v", err)
	}
}

func TestSizesAreBounded(t *testing.T) {
	if _, err := decode(bytes.NewReader(nil), maxBytes+1); !errors.Is(err, errInvalid) {
		t.Errorf("an oversized object: %v", err)
	}
	raw := metadata.EncodeBatch(0, 0, 0, &metadata.NoOpRecord{})
	if _, err := readBatch(bytes.NewReader(raw), maxBatchBytes); err != nil {
		t.Fatal(err)
	}
	raw[22] |= 1 // gzip, in the attributes
	if _, err := readBatch(bytes.NewReader(raw), maxBatchBytes); !errors.Is(err, errInvalid) {
		t.Errorf("a compressed batch: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	data := encoded(f)
	f.Add(data[:len(data)-checksumBytes])
	f.Fuzz(func(t *testing.T, body []byte) {
		data := binary.BigEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, castagnoli))
		b, err := decode(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			if !errors.Is(err, errInvalid) {
				t.Fatalf("a complete object failed like an outage: %v", err)
			}
			return
		}
		if data, err = b.encode(); err != nil {
			t.Fatal(err)
		}
		if again, err := decode(bytes.NewReader(data), int64(len(data))); err != nil || again.name() != b.name() {
			t.Fatalf("the copy of %s is %+v: %v", b.name(), again, err)
		}
	})
}

func TestWriteOnceBucketTakesUploadsAndIsPrunedLater(t *testing.T) {
	store := storetest.NewMemory(time.Now)
	store.Intercept = store.WriteOnce
	for offset := range ident.Offset(maxListed + 10) {
		upload(t, store, offset+1, 1)
	}
	store.Intercept = nil
	upload(t, store, 1000, 1)
	if keys := store.Keys(); len(keys) != kept {
		t.Errorf("%d snapshots remain, want %d", len(keys), kept)
	}
}
