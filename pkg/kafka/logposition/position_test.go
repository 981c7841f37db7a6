package logposition

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// at returns the position of a log with pairs of an epoch and its first offset.
func at(end ident.Offset, epochs ...int) Position {
	var entries []epoch.Entry
	for pair := range slices.Chunk(epochs, 2) {
		entries = append(entries, epoch.Entry{Epoch: ident.Epoch(pair[0]), Start: ident.Offset(pair[1])})
	}
	return New(end, 0, entries)
}

func TestRank(t *testing.T) {
	known := func(p Position) Candidate { return Candidate{Known: true, Position: p} }
	corrupt := func(p Position, offsets int64) Candidate { p.Corrupt = offsets; return known(p) }
	for name, c := range map[string]struct{ worse, better Candidate }{
		"a later epoch beats a longer log":       {known(at(100, 1, 0)), known(at(60, 1, 0, 2, 50))},
		"a longer log wins in the same epoch":    {known(at(10, 1, 0)), known(at(11, 1, 0))},
		"an epoch without records is ignored":    {known(at(10, 1, 0, 5, 10)), known(at(100, 1, 0))},
		"a longer log wins, however corrupt":     {known(at(50, 1, 0)), corrupt(at(100, 1, 0), 60)},
		"an intact log wins a tie":               {corrupt(at(50, 1, 0), 1), known(at(50, 1, 0))},
		"deleted records stay deleted":           {known(at(500, 3, 0)), known(at(1000))},
		"remaining records beat deleted ones":    {known(at(1000)), known(at(1000, 3, 900))},
		"any record beats an unknown position":   {Candidate{}, known(at(1, 0, 0))},
		"an unknown position beats an empty log": {known(at(0)), Candidate{}},
	} {
		c.worse.ID, c.better.ID = 1, 2
		for _, candidates := range [][]Candidate{{c.worse, c.better}, {c.better, c.worse}} {
			if Rank(candidates); candidates[0].ID != 2 {
				t.Errorf("%s: got %+v", name, candidates)
			}
		}
	}
}

func TestCommonEnd(t *testing.T) {
	for name, c := range map[string]struct {
		a, b Position
		want ident.Offset
	}{
		"prefix":                     {at(10, 1, 0), at(30, 1, 0), 10},
		"prefix in an earlier epoch": {at(10, 1, 0), at(30, 1, 0, 2, 20), 10},
		"divergent tail":             {at(100, 1, 0), at(60, 1, 0, 2, 50), 50},
		"both diverge":               {at(90, 1, 0, 2, 40, 4, 70), at(80, 1, 0, 3, 45), 40},
		"empty":                      {at(0), at(30, 1, 0), 0},
	} {
		if ab, ba := c.a.CommonEnd(c.b), c.b.CommonEnd(c.a); ab != c.want || ba != c.want {
			t.Errorf("%s: got %d and %d, want %d", name, ab, ba, c.want)
		}
	}
}

func TestTheLargestHeartbeatSurvivesTheWire(t *testing.T) {
	var epochs []int
	for i := range 3 * MaxEpochs {
		epochs = append(epochs, i, i)
	}
	reports := make([]Report, MaxPerHeartbeat)
	for i := range reports {
		reports[i] = Report{Query{ident.TopicPartition{Topic: ident.UUID{1}, Index: int32(i)}, 7}, at(100, epochs...)}
	}
	sent, received := kmsg.NewPtrBrokerHeartbeatRequest(), kmsg.NewPtrBrokerHeartbeatRequest()
	if _, supported := Reports(sent); supported {
		t.Error("a heartbeat without the field supports reports")
	}
	SetReports(sent, reports)
	raw := sent.AppendTo(nil)
	if err := received.ReadFrom(raw); err != nil || len(raw) > 70_000 {
		t.Fatalf("%d bytes: %v", len(raw), err)
	}
	if got, _ := Reports(received); !reflect.DeepEqual(got, reports) {
		t.Errorf("got %+v", got)
	}
	SetReports(sent, nil)
	if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if got, supported := Reports(received); got != nil || !supported {
		t.Errorf("an empty field yields %v, supported %v", got, supported)
	}
}

func FuzzFieldsStayWithinTheirLimits(f *testing.F) {
	valid := kmsg.NewPtrBrokerHeartbeatRequest()
	SetReports(valid, []Report{{Position: at(10, 1, 0, 2, 5)}})
	in, _ := field(&valid.UnknownTags)
	f.Add(in.Src)
	f.Add(in.Src[:len(in.Src)-1])
	f.Add(make([]byte, 41*24*MaxPerHeartbeat))
	f.Fuzz(func(t *testing.T, data []byte) {
		var tags kmsg.Tags
		tags.Set(tag, data)
		reports, _ := Reports(&kmsg.BrokerHeartbeatRequest{UnknownTags: tags})
		if queries := Queries(&kmsg.BrokerHeartbeatResponse{UnknownTags: tags}); max(len(reports), len(queries)) > MaxPerHeartbeat {
			t.Fatalf("%d reports and %d queries", len(reports), len(queries))
		}
		for _, r := range reports {
			if len(r.Epochs) > MaxEpochs || r.intactEnd() < 0 {
				t.Fatalf("accepted %+v", r)
			}
		}
		if _, ok := DesignationOf(&kmsg.ElectLeadersRequest{ElectionType: DesignatedElection, UnknownTags: tags}); ok {
			t.Fatal("accepted a designation without a partition")
		}
	})
}
