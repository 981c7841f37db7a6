package clientzone

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// stays returns for how many seconds a leader serves a consumer before each of 8 redirects. The consumer fetches every
// second, and is absent for a while after a redirect. The redirects are for its partitions and zones in turn.
func stays(absence time.Duration, partitions, zones int) (served []int) {
	var r Redirects
	var now ident.Instant
	for seconds := 0; len(served) < 8; {
		if r.Requested(now).ToFollower {
			redirected := []ident.TopicPartition{{Index: int32(len(served) % partitions)}}
			r.Responded(now, Outcome{ToFollower: redirected, Zone: strconv.Itoa(len(served) % zones)})
			served, seconds, now = append(served, seconds), 0, now.Add(absence)
		} else {
			seconds, now = seconds+1, now.Add(time.Second)
		}
	}
	return served
}

func TestLeaderServesAConsumerBeforeEveryRedirect(t *testing.T) {
	for _, c := range []struct {
		name       string
		absence    time.Duration
		partitions int
		zones      int
		want       []int
	}{
		{"ignores redirects", 0, 1, 1, []int{5, 5, 10, 1800, 5, 10, 1800, 5}},
		{"cannot reach the follower", time.Minute, 1, 1, []int{5, 5, 10, 1800, 5, 10, 1800, 5}},
		{"follows them for 3 minutes", 3 * time.Minute, 1, 1, []int{5, 5, 5, 5, 5, 5, 5, 5}},
		{"follows them for 2 partitions at different times", time.Minute, 2, 1, []int{5, 5, 5, 5, 5, 5, 5, 5}},
		{"is mapped to another zone each time", time.Minute, 1, 2, []int{5, 5, 5, 5, 5, 5, 5, 5}},
	} {
		if got := stays(c.absence, c.partitions, c.zones); !slices.Equal(got, c.want) {
			t.Errorf("a consumer that %s is served for %v s, want %v", c.name, got, c.want)
		}
	}
}

func TestFollowerAlternatesBetweenTheErrorAndTheRedirect(t *testing.T) {
	var r Redirects
	var now ident.Instant
	// Each response also serves another partition, which must not keep the consumer from getting the error.
	expect := func(when string, want ...bool) {
		t.Helper()
		for i, redirect := range want {
			if got := r.Requested(now).ToLeader; got != redirect {
				t.Fatalf("%s: redirect %d is permitted: %t", when, i, got)
			}
			r.Responded(now, Outcome{ToLeader: redirect, Rejected: !redirect, FollowerRead: true})
			r.Responded(now, Outcome{FollowerRead: true})
		}
	}
	expect("on a new connection", false, true, false, true)
	now = now.Add(settledAfter)
	r.Responded(now, Outcome{FollowerRead: true})
	expect("after reading from the follower", true, false, true)
}
