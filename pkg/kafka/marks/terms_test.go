package marks

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestHistoriesAgreeUnlessTheyHaveForked(t *testing.T) {
	at := func(offset ident.Offset, terms ...Term) TermHistory { return TermHistory{offset, terms} }
	first, second, fork := Term{5, 1}, Term{50, 2}, Term{50, 3}
	for name, test := range map[string]struct {
		cluster, bucket TermHistory
		want            bool
	}{
		"after an election":          {at(60, first, second), at(49, first), true},
		"a broker that lags":         {at(40, first), at(90, first, second), true},
		"after an upgrade":           {at(60, second), at(49), true},
		"a copy of stopped voters":   {at(60, first, fork), at(90, first, second), false},
		"a copy of running voters":   {at(60, first, fork), at(90, first), false},
		"a copy that has overtaken":  {at(900, first, fork, Term{800, 4}), at(90, first, second), false},
		"a copy from before terms":   {at(900, fork), at(90), false},
		"a bucket with recent terms": {at(900, first, second), at(90, second), true},
	} {
		if got := test.cluster.Agrees(test.bucket); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestForgottenTermsProveNothing(t *testing.T) {
	image := metadata.Empty()
	for i := range ident.Offset(KeptTerms + 2) {
		delta := metadata.NewDelta(image)
		for _, record := range BeginTerm(image, Term{10 * i, 1}) {
			if err := delta.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
		image = delta.Image(10*i+1, 1)
	}
	h := TermsOf(image)
	if len(h.Terms) != KeptTerms || h.Terms[0].Offset != 20 || h.Agrees(TermHistory{Offset: 15}) {
		t.Errorf("got %d terms from %+v on", len(h.Terms), h.Terms[0])
	}
}
