package replication

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// cacheBench is a cache of three slots; sessions are named by their ids.
func cacheBench() *SessionCache[string] {
	c := NewSessionCache[string]()
	c.Slots = 3
	return c
}

func TestSessionCacheEvictsByKafkasRules(t *testing.T) {
	const fresh, settled = 0, ident.Instant(2*time.Minute + 1)
	type session struct {
		id         int32
		privileged bool
		size       int
		created    ident.Instant
		used       ident.Instant
	}
	now := 1000 * second
	young, old := now-second, now-settled
	for _, c := range []struct {
		name        string
		there       []session
		privileged  bool
		size        int
		added       bool
		wantEvicted int32
	}{
		{"there is room", []session{{1, false, 5, young, now}}, false, 1, true, 0},
		{"what was not used for long goes first, also a follower's", []session{{1, true, 9, old, old}, {2, false, 1, young, now}, {3, false, 1, young, now}}, false, 1, true, 1},
		{"a young consumer's stays though it is smaller", []session{{1, false, 1, young, now}, {2, false, 1, young, now}, {3, false, 1, young, now}}, false, 9, false, 0},
		{"a follower's takes a young consumer's place", []session{{1, false, 5, young, now}, {2, false, 2, young, now}, {3, true, 1, young, now}}, true, 1, true, 2},
		{"a consumer's never takes a follower's place", []session{{1, true, 1, old, now}, {2, true, 1, old, now}, {3, true, 1, old, now}}, false, 99, false, 0},
		{"a settled smaller one makes room", []session{{1, false, 5, old, now}, {2, false, 2, old, now}, {3, true, 1, old, now}}, false, 3, true, 2},
		{"a settled one as large or larger does not", []session{{1, false, 5, old, now}, {2, false, 4, old, now}, {3, false, 3, old, now}}, false, 2, false, 0},
		{"a follower's takes a settled smaller follower's place", []session{{1, true, 5, old, now}, {2, true, 2, old, now}, {3, true, 9, young, now}}, true, 3, true, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			cache := cacheBench()
			for _, s := range c.there {
				e, _ := cache.Add(s.created, s.id, "there", s.privileged, s.size)
				cache.Touch(s.used, e, s.size)
			}
			added, evicted := cache.Add(now, 77, "new", c.privileged, c.size)
			if (added != nil) != c.added || (evicted != nil) != (c.wantEvicted != 0) || evicted != nil && evicted.ID != c.wantEvicted {
				t.Fatalf("added %+v, evicted %+v", added, evicted)
			}
			if evicted != nil && cache.Get(evicted.ID) != nil || added != nil && cache.Get(77) != added || cache.Len() > 3 {
				t.Fatalf("the cache has %d sessions", cache.Len())
			}
		})
	}
}

func TestSessionCacheForgetsWhatIsRemoved(t *testing.T) {
	c := cacheBench()
	a, _ := c.Add(0, 1, "a", false, 10)
	b, _ := c.Add(0, 2, "b", false, 20)
	if again, _ := c.Add(0, 2, "c", false, 1); again != nil {
		t.Fatal("two sessions of one id")
	}
	if none, _ := c.Add(0, NoSession, "d", false, 1); none != nil {
		t.Fatal("a session of the id that means none")
	}
	c.Remove(a)
	c.Remove(a)
	if c.Len() != 1 || c.Partitions() != 20 || c.Get(2) != b || c.Get(1) != nil {
		t.Fatalf("%d sessions, %d partitions", c.Len(), c.Partitions())
	}
	c.Remove(b)
	if c.Len() != 0 {
		t.Fatal("not empty")
	}
}
