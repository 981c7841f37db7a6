package meter

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

func allVisible(string) bool { return true }

func use(m *Meter, client activity.Client, topics ...string) (closeConnection func()) {
	o, r := m.Observe(activity.Connection{Client: client}, nil), &activity.Request{Client: client}
	for _, topic := range topics {
		r.AddTopic(activity.TopicUse{Name: topic, Bytes: 1, Records: 1})
	}
	o.Completed(r)
	return o.Closed
}

func heapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestManyClientIDsTakeLittleMemory(t *testing.T) {
	var now ident.Instant
	before, m := heapBytes(), New(func() ident.Instant { return now })
	for i := range 100_000 {
		now = now.Add(100 * time.Microsecond)
		use(m, activity.Client{Principal: fmt.Sprint("User:", i), ID: fmt.Sprintf("%0255d", i)}, fmt.Sprint("topic-", i))()
	}
	if grown := heapBytes() - before; grown > 8<<20 {
		t.Errorf("the meter holds %d bytes", grown)
	}
	closed := m.Connections(activity.ConnectionFilter{Closed: true}, allVisible)
	if want := time.Duration(len(closed.Connections)) * 100 * time.Microsecond; closed.ClosedFor != want || len(closed.Connections) < maxClosed/3 {
		t.Errorf("%d closed connections claim to cover %s, want %s", len(closed.Connections), closed.ClosedFor, want)
	}
}

func TestConnectionWithTooManyTopicsMatchesAnyTopic(t *testing.T) {
	m := New(func() ident.Instant { return 0 })
	var topics []string
	for i := range maxTopics + 1 {
		topics = append(topics, fmt.Sprintf("%c-%d", 'a'+i%2, i))
	}
	use(m, activity.Client{ID: "wide"}, topics...)
	use(m, activity.Client{ID: "narrow"}, "orders")
	got := m.Connections(activity.ConnectionFilter{Topic: topics[maxTopics]}, func(topic string) bool { return topic[0] == 'b' }).Connections
	if len(got) != 1 || got[0].ID != "wide" || !got[0].MoreTopics || strings.Count(strings.Join(got[0].Topics, ""), "b") != activity.MaxListedTopics {
		t.Errorf("got %+v, want only the wide connection, with its visible topics", got)
	}
}

func TestPrincipalsThatAreNotUTF8DoNotBreakAScrape(t *testing.T) {
	m, registry := New(func() ident.Instant { return 0 }), prometheus.NewPedanticRegistry()
	registry.MustRegister(m)
	use(m, activity.Client{Principal: "User:\xfe"})
	use(m, activity.Client{Principal: "User:\xff"})
	if families, err := registry.Gather(); err != nil || len(families) != 5 {
		t.Errorf("got %d families, %v", len(families), err)
	}
}
