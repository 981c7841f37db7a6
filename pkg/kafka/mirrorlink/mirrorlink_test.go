package mirrorlink_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOnlyAPromotedLinkAcceptsProducers(t *testing.T) {
	for state, want := range map[mirrorlink.State]struct{ readOnly, copies bool }{
		"":                    {},
		mirrorlink.Seeding:    {readOnly: true, copies: true},
		mirrorlink.Copying:    {readOnly: true, copies: true},
		mirrorlink.Finishing:  {readOnly: true, copies: true},
		mirrorlink.Checking:   {readOnly: true},
		mirrorlink.Discarding: {readOnly: true},
		mirrorlink.Closing:    {readOnly: true},
		mirrorlink.Promoted:   {},
	} {
		link := mirrorlink.Link{Serial: 1, Mirror: "dr", State: state}
		if link.ReadOnly() != want.readOnly || state.Copies() != want.copies {
			t.Errorf("%q: read-only %t, copies %t, want %+v", state, link.ReadOnly(), state.Copies(), want)
		}
		if _, err := mirrorlink.Parse(link.String()); (err == nil) != (state != "") {
			t.Errorf("%q: error %v", state, err)
		}
	}
}

// The value is in the metadata log, so every later release must read it.
func TestParseReadsTheStoredFormOfALink(t *testing.T) {
	const stored = `{"serial":7,"mirror":"dr","state":"Closing","sourceCluster":"east","sourceTopic":"AQAAAAAAAAAAAAAAAAAAAA","seededAtMs":5,` +
		`"resync":"2026-01-02T03:04:05Z","forced":{"missingOffsets":3,"completeAtMs":9}}`
	want := mirrorlink.Link{
		Serial: 7, Mirror: "dr", State: mirrorlink.Closing, SourceCluster: "east", SourceTopic: ident.UUID{1}, SeededAtMs: 5,
		Resync: "2026-01-02T03:04:05Z", Forced: &mirrorlink.Forced{MissingOffsets: 3, CompleteAtMs: 9},
	}
	for _, value := range []string{stored, want.String(), `{"ofALaterRelease":true,` + stored[1:]} {
		if got, err := mirrorlink.Parse(value); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, error %v", value, got, err)
		}
	}
}

func TestInvalidLinkIsRejectedAndKeepsItsTopicReadOnly(t *testing.T) {
	for name, value := range map[string]string{
		"empty":         "",
		"null":          "null",
		"truncated":     `{"serial":1,"mirror":"dr","state":"Promoted"`,
		"no Mirror":     `{"serial":1,"state":"Promoted"}`,
		"unknown state": `{"serial":1,"mirror":"dr","state":"Paused"}`,
		"topic id":      `{"serial":1,"mirror":"dr","state":"Promoted","sourceTopic":"?"}`,
		"oversized":     mirrorlink.Link{Serial: 1, Mirror: strings.Repeat("x", 1024), State: mirrorlink.Promoted}.String(),
	} {
		if err := mirrorlink.CheckChange(mirrorlink.Link{}, value); err == nil || mirrorlink.IsStale(err.Error()) {
			t.Errorf("%s: error %v", name, err)
		}
		delta := metadata.NewDelta(metadata.Empty())
		for _, r := range []metadata.Record{
			&metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{1}},
			&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: mirrorlink.ConfigName, Value: &value},
		} {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		image := delta.Image(1, 1)
		if link := mirrorlink.Of(image, "orders"); !link.ReadOnly() || link.Mirror != "" {
			t.Errorf("%s: the topic has the link %v", name, link)
		}
		if link := mirrorlink.Of(image, "other"); link != (mirrorlink.Link{}) {
			t.Errorf("%s: another topic has the link %v", name, link)
		}
	}
}

func TestCheckChangeAcceptsOnlyTheNextSerial(t *testing.T) {
	for _, current := range []int64{0, 4} {
		for next := range int64(7) {
			err := mirrorlink.CheckChange(mirrorlink.Link{Serial: current}, mirrorlink.Link{Serial: next, Mirror: "dr", State: mirrorlink.Copying}.String())
			if (err == nil) != (next == current+1) || err != nil && !mirrorlink.IsStale(err.Error()) {
				t.Errorf("serial %d after %d: error %v", next, current, err)
			}
		}
	}
}
