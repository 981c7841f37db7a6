package storetest

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"
)

var errInjected = errors.New("injected")

func TestMemoryConforms(t *testing.T) { Conformance(t, NewMemory(time.Now), nil, Deviations{}) }

func TestDelayedPutStoresTheOriginalBodyAtTheLaterTime(t *testing.T) {
	now := time.Unix(1, 0)
	m := NewMemory(func() time.Time { return now })
	var late func() error
	m.Intercept = func(_ Op, _ string, do func() error) error { late = do; return errInjected }
	body := []byte("old")
	if err := m.Put(t.Context(), "key", bytes.NewReader(body), 3); !errors.Is(err, errInjected) || len(m.Keys()) != 0 {
		t.Fatalf("Put returned %v and stored %q", err, m.Keys())
	}
	m.Intercept, now = nil, time.Unix(2, 0)
	copy(body, "new")
	must(t, late())
	expectContent(t, m, "key", "old")
	if got := m.objects["key"].modified; !got.Equal(now) {
		t.Errorf("the object was modified at %v, want %v", got, now)
	}
}

func TestInterceptCanUseTheStoreAndLoseResponses(t *testing.T) {
	m := NewMemory(time.Now)
	m.Intercept = func(op Op, _ string, do func() error) error {
		if op == OpCreate {
			put(t, m, "before")
			return errors.Join(do(), errInjected)
		}
		return do()
	}
	if err := m.Create(t.Context(), "lost", nil); !errors.Is(err, errInjected) {
		t.Errorf("Create returned %v", err)
	}
	if !slices.Equal(m.Keys(), []string{"before", "lost"}) || m.Requests(OpPut) != 1 || m.Requests(OpCreate) != 1 {
		t.Errorf("keys %q after requests %v", m.Keys(), m.requests)
	}
}

func TestCorruptInvertsOneByte(t *testing.T) {
	m := NewMemory(time.Now)
	put(t, m, "abc")
	m.Corrupt("abc", 1)
	expectContent(t, m, "abc", "a\x9dc")
}
