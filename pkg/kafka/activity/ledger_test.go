package activity

import (
	"fmt"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

func at(d time.Duration) ident.Instant { return ident.Instant(0).Add(d) }

func write(clientID, topic string, bytes int64) *Request {
	return &Request{
		Client: Client{Principal: "User:app", ID: clientID}, Latency: time.Millisecond,
		Topics: []TopicUse{{Name: topic, Bytes: bytes, Records: 1, Write: true}},
	}
}

func sums(t *testing.T, l *Ledger, now time.Duration, by Dimension) (map[Key]Counters, time.Duration) {
	t.Helper()
	load, ok := l.Load(at(now), by)
	if !ok || len(load.Entries) > 2*MaxEntries {
		t.Fatalf("load by %s: %d entries, %t", by, len(load.Entries), ok)
	}
	byKey := map[Key]Counters{}
	for _, e := range load.Entries {
		sum := byKey[e.Key]
		sum.Add(&e.Counters)
		byKey[e.Key] = sum
	}
	return byKey, load.Duration
}

func TestLoadCoversTheLastOneToTwoWindows(t *testing.T) {
	l := NewLedger(at(0))
	for now := time.Duration(0); now < 23*time.Second; now += time.Second {
		l.Add(at(now), write("a", "orders", 100))
	}
	for _, want := range []struct {
		now, duration time.Duration
		bytes         int64
	}{{23 * time.Second, 8 * time.Second, 800}, {26 * time.Second, 6 * time.Second, 300}, {time.Hour + time.Second, 6 * time.Second, 0}} {
		topics, duration := sums(t, l, want.now, ByTopic)
		if got := topics[Key{Topic: "orders"}].BytesIn; got != want.bytes || duration != want.duration {
			t.Errorf("at %s: %d bytes in %s, want %d in %s", want.now, got, duration, want.bytes, want.duration)
		}
	}
	if topics, principals := l.Totals(); topics["orders"].BytesIn != 2300 || principals["User:app"].Requests != 23 {
		t.Errorf("totals: %v, %v", topics, principals)
	}
}

func TestRequestIsSplitAmongItsTopics(t *testing.T) {
	l, client := NewLedger(at(0)), Client{Principal: "User:app", ID: "a", Host: "10.0.0.1"}
	l.Add(at(0), &Request{Client: client, Failed: true, Waits: true, Latency: time.Second, Throttled: time.Millisecond, Topics: []TopicUse{
		{Name: "orders", Bytes: 100, Records: 2}, {Name: "refunds", Failed: true},
	}})
	l.Add(at(0), &Request{Client: client, Group: "billing", Latency: time.Millisecond})
	orders := Counters{BytesOut: 100, RecordsOut: 2, Requests: 1, Throttled: time.Millisecond}
	commit := Counters{Requests: 1, Timed: 1, Latency: time.Millisecond, MaxLatency: time.Millisecond}
	fetch := Counters{Errors: 1}
	fetch.Add(&orders)
	whole := fetch
	whole.Add(&commit)
	for _, want := range []struct {
		by Dimension
		Entry
	}{
		{ByTopic, Entry{Key{Topic: "orders"}, orders}},
		{ByTopic, Entry{Key{Topic: "refunds"}, Counters{Requests: 1, Errors: 1, Throttled: time.Millisecond}}},
		{ByClient, Entry{Key{Client: client}, whole}},
		{ByGroup, Entry{Key{Client: client, Topic: "orders"}, fetch}},
		{ByGroup, Entry{Key{Client: client, Topic: "refunds"}, Counters{}}},
		{ByGroup, Entry{Key{Group: "billing"}, commit}},
	} {
		if got, _ := sums(t, l, time.Second, want.by); got[want.Key] != want.Counters {
			t.Errorf("%s %v: got %+v, want %+v", want.by, want.Key, got[want.Key], want.Counters)
		}
	}
}

func TestFloodOfClientIDsHidesNoHeavyClient(t *testing.T) {
	const flood = 100_000
	l := NewLedger(at(0))
	for i := range flood {
		l.Add(at(0), write(fmt.Sprint("flood-", i), "orders", 1))
		if i >= flood/2 && i%100 == 0 { // The heavy client arrives when the table is full.
			l.Add(at(0), write("heavy", "orders", 1))
		}
	}
	clients, _ := sums(t, l, time.Second, ByClient)
	var total int64
	for _, c := range clients {
		total += c.Requests
	}
	heavy := clients[Key{Client: Client{Principal: "User:app", ID: "heavy"}}].Requests
	topics, _ := sums(t, l, time.Second, ByTopic)
	if orders := topics[Key{Topic: "orders"}].Requests; heavy < 499 || total != flood+500 || orders != total {
		t.Errorf("heavy client %d of 500, all clients %d and the topic %d of %d", heavy, total, orders, flood+500)
	}
}

func TestHeavyTopicGetsASeriesAndNoTotalDecreases(t *testing.T) {
	l, before := NewLedger(at(0)), map[string]Counters{}
	for now := time.Duration(0); now < 4*Window; now += Window {
		for i := range 2 * MaxSeries {
			l.Add(at(now), write("a", fmt.Sprint("light-", i), 100))
		}
		l.Add(at(now), write("a", "heavy", 1<<20))
		topics, _ := l.Totals()
		for name, c := range topics {
			if c.BytesIn < before[name].BytesIn {
				t.Errorf("%q fell from %d to %d", name, before[name].BytesIn, c.BytesIn)
			}
		}
		before = topics
	}
	if before["heavy"].BytesIn != 3<<20 || len(before) != MaxSeries+1 {
		t.Errorf("heavy has %d bytes among %d series, want all but its first window", before["heavy"].BytesIn, len(before))
	}
	l.TopicDeleted("heavy")
	if topics, _ := l.Totals(); len(topics) != MaxSeries {
		t.Errorf("%d series after a deletion", len(topics))
	}
}

func BenchmarkAdd(b *testing.B) {
	l, r := NewLedger(at(0)), write("a", "orders", 100)
	for b.Loop() {
		l.Add(at(0), r)
	}
}
