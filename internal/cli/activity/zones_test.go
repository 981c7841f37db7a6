package activity

import (
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// mb is 1 MB/s for 10 s. It costs 51.84 a month at 0.02 per GB.
const mb = 10e6

func printedZones(t *testing.T, by Subject, price Price, entries ...activity.Entry) string {
	t.Helper()
	on := func(entries ...activity.Entry) map[int32]activity.Load {
		return map[int32]activity.Load{1: {Duration: 10 * time.Second, Entries: entries}}
	}
	top := &Top{By: by}
	top.addZones(sources{loads: on(entries...)},
		on(activity.Entry{Key: activity.Key{Topic: "orders"}, Counters: activity.Counters{BytesOut: 7 * mb, PathsOut: activity.Paths{Required: 6 * mb, Local: mb}}}), price)
	var out strings.Builder
	if err := (&topOptions{by: by, sortBy: "load"}).print(&out, top); err != nil {
		t.Fatal(err)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

func expectInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Fatalf("%q is missing or out of order in:\n%s", part, text)
		}
	}
}

func TestZonesByClientArePricedAndNameTheirChange(t *testing.T) {
	client := func(id string, c activity.Counters) activity.Entry {
		return activity.Entry{Key: activity.Key{Client: activity.Client{ID: id, Principal: "User:app", Host: "h"}}, Counters: c}
	}
	got := printedZones(t, Clients, 0.02,
		client("writer", activity.Counters{Zone: "a", BytesIn: 3 * mb, PathsIn: activity.Paths{Local: mb, Avoidable: 2 * mb}}),
		client("reader", activity.Counters{Zone: "b", BytesOut: 5 * mb, PathsOut: activity.Paths{Avoidable: 3 * mb, NoReplica: mb, Required: mb}}),
		client("outside", activity.Counters{BytesOut: 4 * mb}),
		client("admin", activity.Counters{Requests: 100}))
	expectInOrder(t, got,
		"HOST ZONE PRODUCE/S REPLICATION/S CONSUME/S UNKNOWN/S LOCAL/S COST/MONTH SAVES/MONTH CHANGE",
		"(replication) - - - - 5.7 MiB - - 976.6 KiB 311.04 141.17 relay",
		"reader User:app h b - - 4.8 MiB - - 259.20 207.36 follower-reads,add-replica",
		"outside User:app h unknown - - - 3.8 MiB - - - -",
		"writer User:app h a 1.9 MiB - - - 976.6 KiB 103.68 103.68 local-leaders (total)",
		"1.9 MiB 5.7 MiB 4.8 MiB 3.8 MiB 1.9 MiB 673.92 452.21",
		"follower-reads saves up to 2.9 MiB/s, or 155.52 a month", "relay saves", "local-leaders saves", "add-replica saves", "3.8 MiB/s have an unknown zone")
}

func TestZonesByTopicIncludeReplicationAndHaveNoCostWithoutAPrice(t *testing.T) {
	got := printedZones(t, Topics, 0,
		activity.Entry{Key: activity.Key{Topic: "orders"}, Counters: activity.Counters{BytesIn: mb, PathsIn: activity.Paths{NoBroker: mb}}})
	expectInOrder(t, got, "TOPIC PRODUCE/S REPLICATION/S CONSUME/S UNKNOWN/S LOCAL/S SAVES/S CHANGE orders 976.6 KiB 5.7 MiB - - 976.6 KiB 3.6 MiB relay,move-client (total)",
		"move-client saves up to 976.6 KiB/s. The")
}

func TestPriceMustBeAPositiveNumber(t *testing.T) {
	var price Price
	for _, text := range []string{"", "$0.02", "0", "-1", "NaN", "Inf", "1e300"} {
		if err := price.Set(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
	if err := price.Set("0.02"); err != nil || price != 0.02 {
		t.Errorf("got %v, %v", price, err)
	}
}

func TestTheRelaySavesNothingBelowItsBreakEven(t *testing.T) {
	for bytes, want := range map[activity.Paths]float64{{Required: 3_000_000}: 0, {Required: 32_768_000}: 0.9, {Required: 768_000, Relayed: 32_000_000}: 0.9} {
		load := activity.Load{Duration: time.Second, Entries: []activity.Entry{{Counters: activity.Counters{PathsOut: bytes}}}}
		if got := relayShare(&load); got != want {
			t.Errorf("%+v: the relay saves %v, want %v", bytes, got, want)
		}
	}
}
