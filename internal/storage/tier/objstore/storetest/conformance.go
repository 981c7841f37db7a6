package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// pagedObjects exceeds the 1,000 entries of a page.
const pagedObjects = 1010

// Deviations are the ways in which a server may differ from S3. Callers of a store must tolerate them.
type Deviations struct {
	// Directories means that the server keeps a tree, as a file system does. It orders keys by segment, an emptied directory
	// remains for a while, and reading a directory's name succeeds.
	Directories bool
	// CreatesBuckets means that a write creates a missing bucket.
	CreatesBuckets bool
}

// Conformance checks the contract of objstore.Store on an empty store whose clock is the wall clock. The bucket of missing
// does not exist. It is nil for a store that has no bucket.
func Conformance(t *testing.T, store, missing objstore.Store, d Deviations) {
	for _, c := range []struct {
		name string
		run  func(*testing.T, objstore.Store)
	}{
		{"PutStoresSizeBytes", putStoresSizeBytes},
		{"FailedPutStoresNothing", failedPutStoresNothing},
		{"CreateKeepsTheFirstObject", createKeepsTheFirstObject},
		{"CreateRaceHasOneWinner", createRaceHasOneWinner},
		{"GetReturnsRanges", getReturnsRanges},
		{"MissingObjectIsNotFound", missingObjectIsNotFound},
		{"ListIsOrderedByKey", listIsOrderedByKey},
		{"DirsAreDistinctNames", dirsAreDistinctNames},
		{"ListingsContinuePastOnePage", listingsContinuePastOnePage},
		{"KeysAreEscaped", keysAreEscaped},
		{"InvalidRequestsAreRejected", invalidRequestsAreRejected},
		{"CancellationFailsRequests", cancellationFailsRequests},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, objstore.WithPrefix(store, c.name)) })
	}
	if !d.Directories {
		t.Run("KeysAreFlat", func(t *testing.T) { keysAreFlat(t, objstore.WithPrefix(store, "KeysAreFlat")) })
	}
	if missing != nil {
		t.Run("MissingBucketIsNoMissingObject", func(t *testing.T) {
			for name, err := range EachRequest(t.Context(), missing, "a/b") {
				if d.CreatesBuckets && (name == "Create" || name == "Put") {
					continue
				}
				if err == nil || errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrExists) {
					t.Errorf("%s returned %v", name, err)
				}
			}
		})
	}
}

// EachRequest calls each method once with a key, writing last, and returns the errors by the method's name.
func EachRequest(ctx context.Context, s objstore.Store, key string) map[string]error {
	errs := map[string]error{}
	_, errs["Get"] = read(ctx, s, key, 0, -1)
	errs["List"] = s.List(ctx, key+"/", func(objstore.Object) bool { return true })
	_, errs["Dirs"] = s.Dirs(ctx, key+"/")
	errs["Delete"] = s.Delete(ctx, key)
	errs["Create"] = s.Create(ctx, key, []byte("x"))
	errs["Put"] = s.Put(ctx, key, strings.NewReader("x"), 1)
	return errs
}

func putStoresSizeBytes(t *testing.T, s objstore.Store) {
	data := make([]byte, 9<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{len(data) - 1, 0, 1, 70_000} {
		must(t, s.Put(t.Context(), "key", bytes.NewReader(data), int64(size)))
		expectContent(t, s, "key", string(data[:size]))
	}
}

func failedPutStoresNothing(t *testing.T, s objstore.Store) {
	if err := s.Put(t.Context(), "key", bytes.NewReader(make([]byte, 100_000)), 100_001); err == nil {
		t.Error("Put accepted a body that is shorter than its size")
	}
	expectKeys(t, s, "")
}

func createKeepsTheFirstObject(t *testing.T, s objstore.Store) {
	must(t, s.Create(t.Context(), "created", []byte("created")))
	put(t, s, "put")
	for _, key := range []string{"created", "put"} {
		if err := s.Create(t.Context(), key, []byte("second")); !errors.Is(err, objstore.ErrExists) {
			t.Errorf("Create of the existing key %s returned %v", key, err)
		}
		expectContent(t, s, key, key)
		must(t, s.Delete(t.Context(), key))
		must(t, s.Create(t.Context(), key, nil))
		expectContent(t, s, key, "")
	}
}

func createRaceHasOneWinner(t *testing.T, s objstore.Store) {
	for round := range 5 {
		key := fmt.Sprint(round, "/key")
		errs := make([]error, 8)
		var writers sync.WaitGroup
		for i := range errs {
			writers.Go(func() { errs[i] = s.Create(t.Context(), key, fmt.Append(nil, i)) })
		}
		writers.Wait()
		winner := slices.Index(errs, nil)
		for i, err := range errs {
			if winner < 0 || i != winner && !errors.Is(err, objstore.ErrExists) {
				t.Fatalf("concurrent calls for %s returned %v", key, errs)
			}
		}
		expectContent(t, s, key, fmt.Sprint(winner))
	}
}

func getReturnsRanges(t *testing.T, s objstore.Store) {
	const key = "0123456789"
	put(t, s, key)
	for _, c := range []struct {
		offset, length int64
		want           string
	}{
		{0, -1, key}, {0, 10, key}, {0, 1, "0"}, {3, 4, "3456"}, {7, -1, "789"}, {9, 1, "9"}, {7, 100, "789"},
		{7, math.MaxInt64, "789"}, {0, 0, ""}, {3, 0, ""}, {10, -1, ""}, {10, 1, ""}, {50, 5, ""},
	} {
		if got, err := read(t.Context(), s, key, c.offset, c.length); err != nil || got != c.want {
			t.Errorf("Get(%d, %d) = %q, %v; want %q", c.offset, c.length, got, err, c.want)
		}
	}
}

func missingObjectIsNotFound(t *testing.T, s objstore.Store) {
	put(t, s, "dir/kept", "deleted")
	for _, key := range []string{"deleted", "never/written", "dir/kept/below"} {
		must(t, s.Delete(t.Context(), key))
		for _, length := range []int64{-1, 0, 1} {
			if _, err := s.Get(t.Context(), key, 0, length); !errors.Is(err, objstore.ErrNotFound) {
				t.Errorf("Get of %d bytes of %s returned %v", length, key, err)
			}
		}
	}
	expectKeys(t, s, "", "dir/kept")
}

func listIsOrderedByKey(t *testing.T, s objstore.Store) {
	put(t, s, "b", "a0", "a/c/d", "a/b", "a/cd", "B")
	expectKeys(t, s, "", "B", "a/b", "a/c/d", "a/cd", "a0", "b")
	expectKeys(t, s, "a/", "a/b", "a/c/d", "a/cd")
	expectKeys(t, s, "a/c", "a/c/d", "a/cd")
	expectKeys(t, s, "b", "b")
	expectKeys(t, s, "b/")
	expectKeys(t, s, "none/")
	var seen []objstore.Object
	must(t, s.List(t.Context(), "a/c/", func(o objstore.Object) bool { seen = append(seen, o); return true }))
	if len(seen) != 1 || seen[0].Size != 5 || time.Since(seen[0].Modified).Abs() > 10*time.Minute {
		t.Errorf("the listing of a new object of 5 bytes is %v", seen)
	}
	visits := 0
	must(t, s.List(t.Context(), "", func(objstore.Object) bool { visits++; return visits < 2 }))
	if visits != 2 {
		t.Errorf("List visited %d objects, although the second visit returned false", visits)
	}
}

func dirsAreDistinctNames(t *testing.T, s objstore.Store) {
	put(t, s, "file", "a/1", "a/2", "a/x/y/1", "a-b/1")
	expectDirs(t, s, "", "a", "a-b")
	expectDirs(t, s, "a/", "x")
	expectDirs(t, s, "a/x/y/")
	expectDirs(t, s, "none/")
}

func keysAreFlat(t *testing.T, s objstore.Store) {
	put(t, s, "a/b", "a-b/c", "a.b", "emptied/a")
	must(t, s.Delete(t.Context(), "emptied/a"))
	must(t, s.Delete(t.Context(), "a"))
	expectKeys(t, s, "", "a-b/c", "a.b", "a/b")
	expectDirs(t, s, "", "a", "a-b")
	if _, err := s.Get(t.Context(), "a", 0, -1); !errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("Get of a prefix returned %v", err)
	}
}

func listingsContinuePastOnePage(t *testing.T, s objstore.Store) {
	keys, dirs := make([]string, pagedObjects), make([]string, pagedObjects)
	for i := range keys {
		dirs[i] = fmt.Sprintf("%04d", i)
		keys[i] = dirs[i] + "/key"
	}
	var writers sync.WaitGroup
	for chunk := range slices.Chunk(keys, pagedObjects/10) {
		writers.Go(func() { put(t, s, chunk...) })
	}
	writers.Wait()
	expectKeys(t, s, "", keys...)
	expectDirs(t, s, "", dirs...)
}

func keysAreEscaped(t *testing.T, s objstore.Store) {
	for _, dir := range []string{"a b+c", "a%2Fb", "a?b=c&d#e", "<é>", ".a_~-"} {
		key := dir + "/" + dir + "/key"
		put(t, s, key)
		expectContent(t, s, key, key)
		expectKeys(t, s, dir, key)
		expectDirs(t, s, dir+"/", dir)
		must(t, s.Delete(t.Context(), key))
	}
	expectKeys(t, s, "")
}

func invalidRequestsAreRejected(t *testing.T, s objstore.Store) {
	for _, key := range []string{"", "..", "../a", "a/../b", "./a", "/a", "a//b", "a/", `a\b`, "a\nb", "\xff", strings.Repeat("a/", 600) + "a"} {
		for name, err := range EachRequest(t.Context(), s, key) {
			if err == nil || errors.Is(err, objstore.ErrNotFound) {
				t.Errorf("%s of %.20q returned %v", name, key, err)
			}
		}
	}
	put(t, s, "key")
	if _, err := s.Get(t.Context(), "key", -1, 1); err == nil {
		t.Error("Get accepted a negative offset")
	}
	if err := s.Put(t.Context(), "key", strings.NewReader(""), -1); err == nil {
		t.Error("Put accepted a negative size")
	}
	if _, err := s.Dirs(t.Context(), "k"); err == nil {
		t.Error("Dirs accepted a prefix without a final slash")
	}
	expectKeys(t, s, "", "key")
}

func cancellationFailsRequests(t *testing.T, s objstore.Store) {
	put(t, s, "kept")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, key := range []string{"kept", "new"} {
		for name, err := range EachRequest(ctx, s, key) {
			if !errors.Is(err, context.Canceled) {
				t.Errorf("%s of %s returned %v", name, key, err)
			}
		}
	}
	expectKeys(t, s, "", "kept")
}
