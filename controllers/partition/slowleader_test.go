package partition

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Whoever reads the events of a Partition sees why a leader went that was well otherwise, once, and nothing where it
// went for another reason.
func TestLeaderTooSlowIsToldWithItsNumbers(t *testing.T) {
	incarnation := ident.UUID{1}
	slow := nodeapi.Fact{Kind: nodeapi.LeaderSlow, Index: -1, Replica: 0, OwnAppendMillis: 812, FollowersAppendMillis: 3, DurationMillis: 10_000}
	elected := "LeaderElected: broker 1 is the leader in epoch 1"
	for name, c := range map[string]struct {
		tell []nodeapi.Fact
		also metadata.Record
		want []string
	}{
		"slow":         {[]nodeapi.Fact{slow}, nil, []string{"LeaderTooSlow: leadership moved from broker 0 to broker 1: appends averaged 812ms, compared with 3ms on its followers, for 10s", elected}},
		"well":         {nil, nil, []string{elected}},
		"well again":   {[]nodeapi.Fact{slow, {Kind: nodeapi.LeaderSlowOver, Index: -1}}, nil, []string{elected}},
		"fenced, too":  {[]nodeapi.Fact{slow}, &metadata.BrokerRegistrationChangeRecord{BrokerID: 0, BrokerEpoch: 1, Fenced: metadata.Fence}, []string{elected}},
		"another node": {nil, nil, []string{elected}},
	} {
		w := newELRWatch(t)
		for _, f := range c.tell {
			if w.told.Add(0, incarnation, f) {
				t.Errorf("%s: somebody waits for a %s", name, f.Kind)
			}
		}
		if name == "another node" {
			w.told.Add(2, incarnation, slow)
		}
		if told := w.pass(); len(told) > 0 {
			t.Errorf("%s: told %q though nothing moved", name, told)
		}
		if c.also != nil {
			delta := metadata.NewDelta(w.state.Image)
			if err := delta.Replay(c.also); err != nil {
				t.Fatal(err)
			}
			w.state.Image = delta.Image(w.offset, 1)
		}
		w.commit(1, recoveryAsItIs, nil, nil, nil)
		if told := w.pass(); !slices.Equal(told, c.want) {
			t.Errorf("%s: told %q, want %q", name, told, c.want)
		}
		if told := w.pass(); len(told) > 0 {
			t.Errorf("%s: told again: %q", name, told)
		}
	}
	// Another process of the node begins anew.
	w := newELRWatch(t)
	w.told.Add(0, incarnation, slow)
	w.told.Began(0, ident.UUID{2})
	w.commit(1, recoveryAsItIs, nil, nil, nil)
	if told := w.pass(); !slices.Equal(told, []string{elected}) {
		t.Errorf("after a restart: told %q", told)
	}
}
