package quota

import (
	"fmt"
	"log/slog"
	"maps"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// rate is the quota of most tests, and burst is what it allows in an empty window.
const rate, burst = 1000, 10_000

type bench struct {
	*Limiter
	t       *testing.T
	elapsed time.Duration
	log     strings.Builder
}

func newBench(t *testing.T, entities ...string) *bench {
	b := &bench{t: t}
	b.Limiter = NewLimiter(func() ident.Instant { return ident.Instant(b.elapsed) }, slog.New(slog.NewTextHandler(&b.log, nil)))
	for _, entity := range entities {
		b.set(entity, Produce, rate)
		b.set(entity, Fetch, rate)
	}
	return b
}

// set changes the quota of an entity such as "user=alice client-id", in which a type without a name is the default. 0 removes it.
func (b *bench) set(entity string, kind Kind, value float64) {
	record := &metadata.ClientQuotaRecord{Key: kind.String(), Value: value, Remove: value == 0}
	for text := range strings.FieldsSeq(entity) {
		part := metadata.QuotaEntity{EntityType: text}
		if entityType, name, ok := strings.Cut(text, "="); ok {
			part = metadata.QuotaEntity{EntityType: entityType, EntityName: &name}
		}
		record.Entity = append(record.Entity, part)
	}
	delta := metadata.NewDelta(b.image)
	if err := delta.Replay(record); err != nil {
		b.t.Fatal(err)
	}
	b.Update(delta.Image(1, 1))
}

func (b *bench) limit(kind Kind, user, clientID string) Limit {
	l, ok := b.Lookup(kind, user, clientID)
	if !ok {
		b.t.Fatalf("user %q with client ID %q has no %s", user, clientID, kind)
	}
	return l
}

func (b *bench) produce(user, clientID string, bytes int64) time.Duration {
	return b.Charge(b.limit(Produce, user, clientID), bytes)
}

func (b *bench) fetch(bytes int64) (time.Duration, bool) {
	return b.Admit(b.limit(Fetch, "alice", "app"), bytes)
}

var levels = []string{
	"user=alice client-id=app", "user=alice client-id", "user=alice", "user client-id=app", "user client-id", "user", "client-id=app", "client-id",
}

func TestMostSpecificQuotaApplies(t *testing.T) {
	b := newBench(t, "user=bob", "user=bob client-id=app", "user=alice client-id=other", "client-id=alice", "ip")
	for i, entity := range levels {
		b.set(entity, Produce, float64(i+1))
	}
	if _, ok := b.Lookup(Fetch, "alice", "app"); ok {
		t.Error("a producer quota limits fetches")
	}
	for i, entity := range levels {
		if got := b.limit(Produce, "alice", "app").value; got != float64(i+1) {
			t.Errorf("the quota of %q applies, want that of %q", levels[int(got)-1], entity)
		}
		b.set(entity, Produce, 0)
	}
	if l, ok := b.Lookup(Produce, "alice", "app"); ok {
		t.Errorf("%+v applies after all of the client's quotas were removed", l)
	}
}

func TestClientsShareABucketIfTheyAgreeInThePartsOfTheEntity(t *testing.T) {
	for i, want := range []struct{ otherClientID, otherUser bool }{
		{}, {}, {otherClientID: true}, {}, {}, {otherClientID: true}, {otherUser: true}, {otherUser: true},
	} {
		b := newBench(t, levels[i])
		b.produce("alice", "app", burst)
		shares := func(user, clientID string) bool {
			l, ok := b.Lookup(Produce, user, clientID)
			return ok && b.Charge(l, 1) > 0
		}
		if !shares("alice", "app") || shares("alice", "other") != want.otherClientID || shares("bob", "app") != want.otherUser || shares("bob", "other") {
			t.Errorf("%q: the bucket is not shared as %+v", levels[i], want)
		}
		if _, admitted := b.fetch(burst); !admitted {
			t.Errorf("%q: produced bytes count against fetches", levels[i])
		}
	}
}

// The expectations are what the ClientQuotaManager of Kafka 4.1.2 returns for each combination of levels.
func TestOnlyUserQuotasApplyToAnEmptyClientID(t *testing.T) {
	for combination := range 1 << len(levels) {
		b, want := newBench(t), 0.0
		for i, entity := range levels {
			if combination>>i&1 == 0 {
				continue
			}
			b.set(entity, Produce, float64(i+1))
			if want == 0 && (entity == "user=alice" || entity == "user") {
				want = float64(i + 1)
			}
		}
		if got, ok := b.Lookup(Produce, "alice", ""); got.value != want || ok != (want > 0) {
			t.Errorf("levels %08b: level %v applies, want %v", combination, got.value, want)
		}
	}
}

func TestProduceThrottleTime(t *testing.T) {
	b := newBench(t, "user")
	for _, step := range []struct {
		at    time.Duration
		bytes int64
		want  time.Duration
	}{
		{0, burst, 0},
		{0, 500, 500 * time.Millisecond},
		{700 * time.Millisecond, 200, 0},
		{3 * time.Second, 2000, 2700 * time.Millisecond},
		{3 * time.Second, 300, 3 * time.Second},
		{11699 * time.Millisecond, 0, 1301 * time.Millisecond},
		{11700 * time.Millisecond, burst + 700 - 2300, 0}, // the first sample has expired
		{11700 * time.Millisecond, 1, time.Millisecond},
		{time.Hour, burst, 0},
		{time.Hour, math.MaxInt32, maxThrottle},
	} {
		b.elapsed = step.at
		if got := b.produce("alice", "app", step.bytes); got != step.want {
			t.Errorf("%d bytes at %v are throttled for %v, want %v", step.bytes, step.at, got, step.want)
		}
	}
}

func TestRejectedFetchIsAdmittedAfterItsThrottleTimeAndNotBefore(t *testing.T) {
	for _, size := range []int64{7, 450, 3000, burst, 3 * burst} {
		b := newBench(t, "user")
		for b.elapsed < time.Minute {
			b.elapsed += 3 * time.Millisecond
			throttle, admitted := b.fetch(size)
			for since := b.elapsed; !admitted; {
				b.elapsed += throttle - time.Millisecond
				if _, early := b.fetch(size); early {
					t.Fatalf("%d bytes were admitted at %v, before the throttle time of %v had passed", size, b.elapsed, throttle)
				}
				b.elapsed += time.Millisecond
				// Only a capped throttle may be followed by another, and only until the last admitted fetch is paid for.
				mayContinue := throttle == maxWithheldThrottle && b.elapsed-since < retention+time.Duration(size)*time.Second/rate
				if throttle, admitted = b.fetch(size); !admitted && !mayContinue {
					t.Fatalf("%d bytes were not admitted at %v, after throttle times of %v", size, b.elapsed, b.elapsed-since)
				}
			}
		}
	}
}

func TestWithheldFetchLetsHeartbeatsPassEverySecond(t *testing.T) {
	b := newBench(t, "user")
	b.fetch(burst)
	for range retention / time.Second {
		throttle, admitted := b.fetch(burst)
		if admitted || throttle != time.Second {
			t.Fatalf("at %v: admitted is %t with a throttle time of %v, want false and 1s", b.elapsed, admitted, throttle)
		}
		b.elapsed += throttle
	}
	if _, admitted := b.fetch(burst); !admitted {
		t.Error("the fetch is still withheld after a whole window")
	}
}

func TestSustainedRateIsNearTheQuota(t *testing.T) {
	for kind := range kinds {
		for _, size := range []int64{10, 300, 1000, burst, 10 * burst} {
			b := newBench(t, "user")
			var sent int64
			for b.elapsed < time.Hour {
				var throttle time.Duration
				admitted := true
				if kind == Produce {
					throttle = b.produce("alice", "app", size)
				} else {
					throttle, admitted = b.fetch(size)
				}
				if admitted {
					sent += size
				}
				b.elapsed += throttle + time.Millisecond
			}
			if got := float64(sent) / b.elapsed.Seconds(); got < 0.85*rate || got > 1.15*rate {
				t.Errorf("%s: requests of %d bytes achieve %.0f bytes per second, want about %d", kind, size, got, rate)
			}
		}
	}
}

func TestChangedQuotaAppliesToCountedBytes(t *testing.T) {
	b := newBench(t, "user")
	b.produce("alice", "app", burst)
	b.set("user=alice", Produce, rate/2)
	if got := b.produce("alice", "app", 0); got != 10*time.Second {
		t.Errorf("throttled for %v at half the quota, want 10s", got)
	}
}

func TestFetchSizeIsCapped(t *testing.T) {
	b := newBench(t, "user")
	if l := b.limit(Fetch, "alice", "app"); l.CapBytes(1<<20) != burst || l.CapBytes(5) != 5 {
		t.Errorf("1 MiB is capped at %d and 5 bytes at %d", l.CapBytes(1<<20), l.CapBytes(5))
	}
	b.set("user", Fetch, math.MaxInt64)
	if got := b.limit(Fetch, "alice", "app").CapBytes(1 << 20); got != 1<<20 {
		t.Errorf("the largest quota caps 1 MiB at %d", got)
	}
}

func TestManyClientIDsNeitherResetNorTakeTheBucketsOfOthers(t *testing.T) {
	b := newBench(t, "client-id", "user=alice")
	b.produce("alice", "app", burst)
	b.produce("bob", "early", burst)
	var last time.Duration
	for i := range 2 * maxBucketsForClientIDs {
		last = b.produce("mallory", fmt.Sprint(i), 1)
	}
	if n := len(b.buckets.all); last == 0 || n > maxBucketsForClientIDs+1 {
		t.Errorf("the last of many client IDs is throttled for %v, with %d buckets", last, n)
	}
	if b.produce("alice", "new", 1) == 0 || b.produce("bob", "early", 1) == 0 {
		t.Error("an exhausted bucket was reset")
	}
	if b.produce("bob", "late", burst) > 0 {
		t.Error("a new client shares its bucket with another user's")
	}

	b.elapsed += retention
	if b.produce("mallory", "a", burst) > 0 || b.produce("mallory", "b", burst) > 0 || len(b.buckets.all) != 2 {
		t.Errorf("%d buckets remain after they expired", len(b.buckets.all))
	}
}

func TestBucketsOfManyUsersAreBounded(t *testing.T) {
	for _, entity := range []string{"user", "user client-id", "user client-id=app", "client-id"} {
		b := newBench(t, entity, "user=alice")
		for i := range maxBucketsForUsers + 100 {
			clientID := "app"
			if entity == "client-id" {
				clientID = fmt.Sprint(i)
			}
			b.produce(fmt.Sprint(i), clientID, burst)
		}
		if n := len(b.buckets.all); n > maxBucketsForUsers+1 {
			t.Errorf("%q: %d buckets", entity, n)
		}
		if b.produce("late", "app", 1) == 0 || b.produce("alice", "app", burst) > 0 {
			t.Errorf("%q: want a shared bucket for a new user, and its own for a user with a quota", entity)
		}
	}
}

func TestThrottlingIsReported(t *testing.T) {
	b := newBench(t, "user")
	b.produce("alice", strings.Repeat("\n", 1000), burst+1000)
	b.produce("alice", "app", 1000)
	if log := b.log.String(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "user=alice") || len(log) > 500 {
		t.Errorf("want one short line that names the user, got %q", log)
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(b)
	families, err := registry.Gather()
	got := map[string]float64{}
	for _, family := range families {
		for _, m := range family.Metric {
			got[strings.TrimPrefix(family.GetName(), "highwater_quota_")] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{"throttled_requests_total": 2, "throttle_seconds_total": 3, "overflow_requests_total": 0, "buckets": 1}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("the metrics are %v (%v), want %v", got, err, want)
	}
}

func TestRequestsAllocateNothing(t *testing.T) {
	b := newBench(t, "user")
	if n := testing.AllocsPerRun(10, func() { b.produce("alice", "app", 1); b.fetch(1) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
