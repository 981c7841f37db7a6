package share

import (
	"flag"
	"maps"
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestMain(m *testing.M) {
	if os.Getenv("RAPID_SEED") == "" {
		_ = flag.Set("rapid.seed", "1") // The command line overrides it.
	}
	m.Run()
}

// The model has each archived record, whatever the limit.
func TestArchiveListsOrCountsEveryRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var archive Archive
		var now int64
		model, limit, cutSummary := map[ident.Offset]Letter{}, rapid.IntRange(1, 60).Draw(t, "limit"), false
		offsets := rapid.SliceOfNDistinct(rapid.Map(rapid.Int64Range(0, 150), func(n int64) ident.Offset { return ident.Offset(n) }), 0, 40, rapid.ID)
		summarizes := func(offset ident.Offset) bool {
			i, found := archive.search(offset)
			return found && archive[i].Unlisted > 0
		}
		t.Repeat(map[string]func(*rapid.T){
			"archive": func(t *rapid.T) {
				var letters []Letter
				for _, offset := range offsets.Draw(t, "offsets") {
					if _, exists := model[offset]; !exists {
						model[offset] = Letter{offset, int16(1 + offset/10%2), offset%17 == 0}
						letters = append(letters, model[offset])
					}
				}
				now += rapid.Int64Range(0, runMillis).Draw(t, "delay")
				archive = archive.With(letters, now).Limit(limit)
			},
			"redrive": func(t *rapid.T) {
				redriven := offsets.Draw(t, "offsets")
				maps.DeleteFunc(model, func(o ident.Offset, _ Letter) bool { return slices.Contains(redriven, o) && !summarizes(o) })
				archive = archive.Without(redriven).Limit(limit)
			},
			"truncate": func(t *rapid.T) {
				start, end := ident.Offset(rapid.IntRange(0, 50).Draw(t, "start")), ident.Offset(rapid.IntRange(100, 160).Draw(t, "end"))
				cutSummary = cutSummary || summarizes(start) || summarizes(end-1)
				maps.DeleteFunc(model, func(o ident.Offset, _ Letter) bool { return o < start || o >= end })
				archive = archive.Within(start, end)
			},
			"": func(t *rapid.T) {
				// Only a summary that has lost an end can count too many.
				if count := int(archive.Count()); len(archive) > limit || count < len(model) || count > len(model) && !cutSummary {
					t.Fatalf("%d runs count %d of %d records", len(archive), count, len(model))
				}
				for offset := range ident.Offset(160) {
					i, found := archive.search(offset)
					want, archived := model[offset]
					if !summarizes(offset) && (found != archived || found && want != Letter{offset, archive[i].Deliveries, archive[i].Exhausted}) {
						t.Fatalf("offset %d is %+v, but the archive has %+v", offset, want, archive)
					}
				}
			},
		})
	})
}

func TestSummariesFollowTheLogStart(t *testing.T) {
	const records, retained = 20_000, 5000
	var archive Archive
	for i := range ident.Offset(records) {
		archive = archive.With([]Letter{{Offset: 2 * i}}, 0).From(2 * (i + 1 - retained)).Limit(100)
	}
	if count := archive.Count(); count < retained || count > retained*11/10 {
		t.Errorf("the archive counts %d records, and the log has %d", count, retained)
	}
}

// The group gains and loses its dead-letter topic, the coordinator rejects writes, and leaders change.
func TestEveryRecordIsAcceptedPendingDeadLetteredOrListed(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		const records = 30
		config := windowOf(8)
		config.DeliveryLimit = 2
		l := newLeader(t, config, records)
		accepted, deadLettered := map[ident.Offset]bool{}, map[ident.Offset]bool{}
		var sending []Letter
		rt.Repeat(map[string]func(*rapid.T){
			"consume": func(rt *rapid.T) {
				for _, r := range l.acquire(Demand{Holder: alice, Records: 3, Strict: true}) {
					for offset := r.First; offset <= r.Last; offset++ {
						outcome := rapid.SampledFrom([]int8{Accept, Release, Reject}).Draw(rt, "outcome")
						if _, err := l.Acknowledge(0, alice, []Ack{{offset, offset, []int8{outcome}}}, false); err != nil {
							rt.Fatal(err)
						}
						accepted[offset] = outcome == Accept
					}
				}
			},
			"configure": func(rt *rapid.T) { l.Config.DeadLetterTopic = rapid.SampledFrom([]string{"", "dlq"}).Draw(rt, "topic") },
			"send": func(*rapid.T) {
				for _, letter := range sending {
					deadLettered[letter.Offset] = true
				}
				l.Archive(sending)
				sending = nil
				if l.HasLetters() {
					sending = l.Letters(2)
				}
			},
			"reject a write": func(*rapid.T) {
				if l.HasWrites() {
					l.NextWrite()
					l.Refused()
				}
			},
			"store": func(*rapid.T) { l.store() },
			"change the leader": func(*rapid.T) {
				sending = nil
				l.load(l.Config)
			},
			"": func(rt *rapid.T) {
				for offset := range ident.Offset(records) {
					pending := l.state.Unfinished(offset, offset+1) > 0
					_, listed := l.archive.search(offset)
					if listed && pending || !accepted[offset] && !pending && !deadLettered[offset] && !listed {
						rt.Fatalf("offset %d is lost, or both listed and pending: %+v, %+v", offset, l.state, l.archive)
					}
				}
			},
		})
	})
}
