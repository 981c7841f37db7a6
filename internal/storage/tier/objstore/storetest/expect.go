package storetest

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// put stores each key as its own content.
func put(t *testing.T, s objstore.Store, keys ...string) {
	t.Helper()
	for _, key := range keys {
		if err := s.Put(t.Context(), key, strings.NewReader(key), int64(len(key))); err != nil {
			t.Error(err)
			return
		}
	}
}

func read(ctx context.Context, s objstore.Store, key string, offset, length int64) (string, error) {
	body, err := s.Get(ctx, key, offset, length)
	if err != nil {
		return "", err
	}
	defer body.Close()
	data, err := io.ReadAll(body)
	return string(data), err
}

func expectContent(t *testing.T, s objstore.Store, key, want string) {
	t.Helper()
	if got, err := read(t.Context(), s, key, 0, -1); err != nil || got != want {
		t.Errorf("%s has %d bytes, %.20q, %v; want %d bytes, %.20q", key, len(got), got, err, len(want), want)
	}
}

func expectKeys(t *testing.T, s objstore.Store, prefix string, want ...string) {
	t.Helper()
	var got []string
	must(t, s.List(t.Context(), prefix, func(o objstore.Object) bool { got = append(got, o.Key); return true }))
	if !slices.Equal(got, want) {
		t.Errorf("List(%q) has %d keys, %q; want %d, %q", prefix, len(got), head(got), len(want), head(want))
	}
}

func expectDirs(t *testing.T, s objstore.Store, prefix string, want ...string) {
	t.Helper()
	got, err := s.Dirs(t.Context(), prefix)
	must(t, err)
	if !slices.Equal(got, want) {
		t.Errorf("Dirs(%q) has %d names, %q; want %d, %q", prefix, len(got), head(got), len(want), head(want))
	}
}

func head(names []string) []string { return names[:min(len(names), 10)] }
