package objstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDir(t *testing.T, path string) objstore.Store {
	t.Helper()
	s, err := objstore.NewDir(path)
	must(t, err)
	return s
}

func TestDirConforms(t *testing.T) {
	storetest.Conformance(t, newDir(t, t.TempDir()), newDir(t, filepath.Join(t.TempDir(), "missing")), storetest.Deviations{})
}

type readerAtFunc func([]byte, int64) (int, error)

func (f readerAtFunc) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func TestDirRemovesOnlyIncompleteFilesThatAreAbandoned(t *testing.T) {
	path := t.TempDir()
	for name, age := range map[string]time.Duration{`.incomplete\abandoned`: 4 * time.Minute, `.incomplete\live`: time.Minute, "old": 2 * time.Hour} {
		must(t, os.WriteFile(filepath.Join(path, name), nil, 0o600))
		must(t, os.Chtimes(filepath.Join(path, name), time.Time{}, time.Now().Add(-age)))
	}
	_, err := objstore.Keys(t.Context(), newDir(t, path), "other/")
	must(t, err)
	entries, err := os.ReadDir(path)
	must(t, err)
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if want := []string{`.incomplete\live`, "old"}; !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
}

func TestDirHidesIncompleteFilesAndEmptyDirectories(t *testing.T) {
	path := t.TempDir()
	s := newDir(t, path)
	must(t, os.MkdirAll(filepath.Join(path, "empty", "below"), 0o750))
	must(t, s.Put(t.Context(), "a/b", readerAtFunc(func(p []byte, _ int64) (int, error) {
		must(t, s.List(t.Context(), "", func(o objstore.Object) bool { t.Errorf("listed %s", o.Key); return true }))
		if dirs, err := s.Dirs(t.Context(), ""); err != nil || len(dirs) != 0 {
			t.Errorf("Dirs = %q, %v", dirs, err)
		}
		return len(p), nil
	}), 1))
	must(t, s.Create(t.Context(), "a/c/d", nil))
	must(t, s.Delete(t.Context(), "a/b"))
	must(t, s.Delete(t.Context(), "a/c/d"))
	if left, err := os.ReadDir(path); err != nil || len(left) != 1 {
		t.Errorf("the directory contains %v, %v", left, err)
	}
}

func TestDirDoesNotFollowLinksOutOfItself(t *testing.T) {
	path, outside := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(outside, "file"), []byte("outside"), 0o600))
	must(t, os.Symlink(outside, filepath.Join(path, "link")))
	for name, err := range storetest.EachRequest(t.Context(), newDir(t, path), "link/file") {
		if err == nil || errors.Is(err, objstore.ErrExists) {
			t.Errorf("%s returned %v", name, err)
		}
	}
}

func TestDirWritesSurviveTheRemovalOfEmptyDirectories(t *testing.T) {
	path := t.TempDir()
	var writers sync.WaitGroup
	for i := range 4 {
		s, key := newDir(t, path), fmt.Sprint("a/b/c/", i)
		writers.Go(func() {
			for range 50 {
				if err := errors.Join(s.Put(t.Context(), key, strings.NewReader(""), 0), s.Delete(t.Context(), key)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
}

func TestDirListingFindsTheSuccessorOfADeletedObject(t *testing.T) {
	s, ctx := newDir(t, t.TempDir()), t.Context()
	must(t, s.Create(ctx, "m/1", nil))
	must(t, s.Create(ctx, "m/2", nil))
	var keys []string
	must(t, s.List(ctx, "m/", func(o objstore.Object) bool {
		if keys = append(keys, o.Key); o.Key == "m/1" {
			must(t, s.Create(ctx, "m/3", nil))
			must(t, s.Delete(ctx, "m/2"))
		}
		return true
	}))
	if len(keys) != 2 || keys[1] != "m/3" {
		t.Errorf("listed %v", keys)
	}
}

func TestPrefixIsADirectory(t *testing.T) {
	m := storetest.NewMemory(time.Now)
	for i, prefix := range []string{"", "/", "a", "/a/", "a/b"} {
		must(t, objstore.WithPrefix(m, prefix).Create(t.Context(), fmt.Sprint(i), nil))
	}
	if want := []string{"0", "1", "a/2", "a/3", "a/b/4"}; !slices.Equal(m.Keys(), want) {
		t.Errorf("keys are %q, want %q", m.Keys(), want)
	}
}
