package tiering

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func failingCreate(err error) func(storetest.Op, string, func() error) error {
	return func(op storetest.Op, _ string, do func() error) error {
		if op == storetest.OpCreate {
			return err
		}
		return do()
	}
}

func TestClaimReportsWhyAPrefixIsUnusable(t *testing.T) {
	ours, theirs := ident.UUID{1}, ident.UUID{2}
	for name, test := range map[string]struct {
		key, content string
		intercept    func(storetest.Op, string, func() error) error
		want         string
	}{
		"unused":            {},
		"ours":              {key: ownerKey, content: ours.String() + "\n"},
		"unrelated objects": {key: "notes/readme"},
		"another cluster's": {key: ownerKey, content: theirs.String(), want: nodeapi.ForeignBucket},
		"without an owner":  {key: "topics/a/0/data/b", want: nodeapi.ForeignBucket},
		"read-only":         {key: ownerKey, content: ours.String(), intercept: failingCreate(objstore.ErrDenied), want: nodeapi.AccessDenied},
		"down":              {intercept: failingCreate(errors.New("timeout")), want: nodeapi.StoreUnreachable},
		"no conditions":     {intercept: failingCreate(objstore.ErrCreateUnsupported), want: nodeapi.ConditionalWritesIgnored},
		"unconditional":     {key: ownerKey, content: ours.String(), intercept: failingCreate(nil), want: nodeapi.ConditionalWritesIgnored},
	} {
		store := storetest.NewMemory(time.Now)
		if test.key != "" {
			if err := store.Create(t.Context(), test.key, []byte(test.content)); err != nil {
				t.Fatal(err)
			}
		}
		store.Intercept = test.intercept
		before, got := store.Keys(), ""
		if problem := Claim(t.Context(), store, ours); problem != nil {
			got = problem.Reason
		}
		if got != test.want || got != "" && !slices.Equal(store.Keys(), before) {
			t.Errorf("%s: got %q and the objects %v, want %q", name, got, store.Keys(), test.want)
		}
	}
}

func TestArchiversRunOnAReadOnlyPrefixAndRestartOnAnEmptiedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		var claimedAt time.Time
		expect := func(reason string, generation int64) {
			t.Helper()
			virtualtime.Sleep(checkInterval)
			problem := cmp.Or(h.checkBucket(&claimedAt), &nodeapi.TieringProblem{})
			if problem.Reason != reason || !h.owned.Load() || h.generation.Load() != generation {
				t.Errorf("got %+v in generation %d, owned: %t", problem, h.generation.Load(), h.owned.Load())
			}
		}
		h.must(h.store.Create(t.Context(), ownerKey, []byte(h.o.ClusterID.String())))
		h.store.Intercept = failingCreate(objstore.ErrDenied)
		expect(nodeapi.AccessDenied, 0)
		h.store.Intercept = nil
		expect("", 0)
		expect("", 0)
		h.must(h.store.Delete(t.Context(), ownerKey))
		expect("", 1)
	})
}

func TestTopicIsRemovedOnlyAfterTheDelayAndByMetadataThatKnewIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		id := h.upload(ident.UUID{2}, 0, 3, 100) // It existed at metadata offset 100.
		remains := func(offset ident.Offset, after time.Duration) bool {
			virtualtime.Sleep(after)
			h.keeper.removeDeletedTopics(t.Context(), &observedImage{Image: metadata.Empty(), offset: offset})
			return slices.ContainsFunc(h.store.Keys(), func(key string) bool { return strings.HasPrefix(key, layout.TopicDir(id.Topic)) })
		}
		switch {
		case !remains(100, time.Second), !remains(100, defaultDeletionDelay/2):
			t.Error("the topic was removed before the delay")
		case !remains(99, defaultDeletionDelay):
			t.Error("the topic was removed by metadata from before its creation")
		case remains(100, maxScanInterval):
			t.Errorf("%v remain", h.store.Keys())
		}
	})
}

// trickling delivers a byte every 15 s, and then hangs.
type trickling struct {
	objstore.Store
	ctx   context.Context
	bytes int
}

func (s *trickling) Get(ctx context.Context, _ string, _, _ int64) (io.ReadCloser, error) {
	s.ctx = ctx
	return io.NopCloser(s), nil
}

func (s *trickling) Read([]byte) (int, error) {
	if s.bytes--; s.bytes < 0 {
		<-s.ctx.Done()
	} else {
		virtualtime.Sleep(15 * time.Second)
	}
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return 1, nil
}

func TestRequestFailsWhenItStallsAndNotWhileItIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body, err := Supervise(&trickling{bytes: 5}, NewMetrics()).Get(t.Context(), "key", 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		defer body.Close()
		if data, err := io.ReadAll(body); len(data) != 5 || !errors.Is(err, errStalled) {
			t.Errorf("read %d bytes, %v", len(data), err)
		}
	})
}

func TestRejectedDeletionIsReportedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.store.Intercept = h.store.WriteOnce
		h.upload(ident.UUID{2}, 0, 3, 100)
		for _, want := range []bool{true, true, false} {
			if got := h.Report().DeletionsRejected; got != want {
				t.Errorf("got %t, want %t", got, want)
			}
			virtualtime.Sleep(time.Hour)
		}
	})
}
