package activity

import (
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

func printed(t *testing.T, o topOptions, loads map[int32]activity.Load, m members) string {
	t.Helper()
	var out strings.Builder
	if err := o.print(&out, &Top{By: o.by, Rows: rows(o.by, loads, m)}); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for line := range strings.Lines(out.String()) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines[1:], "\n")
}

func TestTopAddsUpTheRatesOfBrokers(t *testing.T) {
	app := activity.Key{Client: activity.Client{Principal: "User:app", ID: "a\x1b[2J", Host: "10.0.0.1"}}
	loads := map[int32]activity.Load{
		0: {Duration: 5 * time.Second, Entries: []activity.Entry{
			{Key: app, Counters: activity.Counters{BytesIn: 5 << 20, RecordsIn: 500, Requests: 5, Timed: 5, Latency: 5 * time.Millisecond, MaxLatency: time.Millisecond}},
			{Counters: activity.Counters{Requests: 10, Errors: 5}},
		}},
		1: {Duration: 10 * time.Second, Entries: []activity.Entry{
			{Key: app, Counters: activity.Counters{BytesIn: 5 << 20, RecordsIn: 500, Requests: 5, Timed: 5, Latency: 35 * time.Millisecond, MaxLatency: 20 * time.Millisecond, Throttled: time.Second}},
		}},
		2: {Duration: 10 * time.Second},
	}
	const heavy, other = `a\x1b[2J User:app 10.0.0.1 1.5 MiB 0 B 150 0 1.5 0 100ms 4.00ms 20ms`, "(other) - - 0 B 0 B 0 0 2.0 1.0 - - -"
	for want, o := range map[string]topOptions{
		heavy + "\n" + other:                            {by: Clients, sortBy: "load"},
		other + "\n... and 1 more; --limit=0 shows all": {by: Clients, sortBy: "errors", limit: 1},
		"0 1.0 MiB 0 B 100 0 3.0 1.0 - 1.00ms 1.00ms\n1 512.0 KiB 0 B 50 0 0.5 0 100ms 7.00ms 20ms\n2 0 B 0 B 0 0 0 0 - - -": {by: Brokers, sortBy: "load"},
	} {
		if got := printed(t, o, loads, nil); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestReadsCountForTheGroupOfTheirMember(t *testing.T) {
	m := members{}
	m.add("billing", "rdkafka", "/10.0.0.1", "orders")
	m.add("search", "rdkafka", "/10.0.0.2", "orders")
	m.add("audit", "rdkafka", "/10.0.0.2", "refunds")
	for _, c := range []struct{ id, host, topic, want string }{
		{"rdkafka", "10.0.0.1", "orders", "billing"},
		{"rdkafka", "10.0.0.2", "orders", "search"},
		{"rdkafka", "10.9.9.9", "orders", "billing? or search?"},
		{"rdkafka", "10.9.9.9", "refunds", "audit?"},
		{"kcat", "10.0.0.1", "orders", ""},
	} {
		if got := m.groupOf(activity.Client{ID: c.id, Host: c.host}, c.topic); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestMistypedListenerIsAnError(t *testing.T) {
	listeners := map[string]string{"EXTERNAL": "plain", "CLIENT_9096": "tls"}
	if name, err := kafkaListener(listeners, "tls"); name != "CLIENT_9096" || err != nil {
		t.Errorf("got %q, %v", name, err)
	}
	if _, err := kafkaListener(listeners, "plian"); err == nil || !strings.Contains(err.Error(), "plain, tls") {
		t.Errorf("got %v, want the names of the listeners", err)
	}
}
