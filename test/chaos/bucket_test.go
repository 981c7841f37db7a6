package main

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestTheStoreFailsUntilTheLastOfOverlappingOutagesEnds(t *testing.T) {
	b := &bucket{dir: filepath.Join(t.TempDir(), "bucket")}
	store, err := objstore.NewDir(b.dir)
	if err := errors.Join(err, os.Mkdir(b.dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	create := func() error { return store.Create(t.Context(), "logs/object", []byte("content")) }
	if err := create(); err != nil {
		t.Fatal(err)
	}
	size := b.use(nil)[bucketSize]
	err = b.during(func() error {
		err := b.during(func() error { return nil })
		if _, err := store.Get(t.Context(), "logs/object", 0, -1); err == nil || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("a read during the outage returned %v, want a failure of the store", err)
		}
		if got := b.use(nil)[bucketSize]; got != size || got == 0 {
			t.Errorf("the size during the outage is %v, want %v", got, size)
		}
		_, statErr := os.Stat(b.dir) // as the kubelet does before it starts a container
		return errors.Join(err, statErr)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := create(); !errors.Is(err, objstore.ErrExists) {
		t.Errorf("creating the object after the outage returned %v, want %v", err, objstore.ErrExists)
	}
}

func TestTheBackupOfACompactedTopicIsMeasuredApartUntilTheTopicIsDeleted(t *testing.T) {
	const objectBytes = 1 << 20
	b, table := &bucket{dir: t.TempDir()}, ident.UUID{1}
	store, err := objstore.NewDir(b.dir)
	if err != nil {
		t.Fatal(err)
	}
	content := make([]byte, objectBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // a file system may compress zeros
	for _, key := range []string{"0/data/a", "0/data/b", "1/data/a"} {
		if err := store.Create(t.Context(), "logs/"+layout.TopicDir(table)+key, content); err != nil {
			t.Fatal(err)
		}
	}
	if use := b.use([]ident.UUID{table}); use[compactedBackup] != 2*objectBytes || use[bucketSize] >= objectBytes {
		t.Errorf("with the topic: %v", use)
	}
	if use := b.use(nil); use[compactedBackup] != 0 || use[bucketSize] < 3*objectBytes {
		t.Errorf("without the topic: %v", use)
	}
}

func TestEmptyDirectoriesAreNotObjects(t *testing.T) {
	b := &bucket{dir: t.TempDir(), prefix: "logs"}
	err := os.CopyFS(b.dir, fstest.MapFS{
		"logs/topics/emptied/0/data":       {Mode: os.ModeDir},
		"logs/topics/leaked/0/data":        {Mode: os.ModeDir},
		"logs/topics/leaked/0/manifests/1": {},
		"logs/topics/leaked/1/data/1":      {},
	})
	if err != nil {
		t.Fatal(err)
	}
	if ids, err := b.topicIDs(); err != nil || !slices.Equal(ids, []string{"leaked"}) {
		t.Errorf("topicIDs() = %v, %v, want [leaked]", ids, err)
	}
}
