package kafkaapi

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestIDsOfTheSourceOfARestoreRemainForeign(t *testing.T) {
	a := allocatedIDs{first: ident.FirstProducerID("restored")}
	source, start := a.first+5*ident.ProducerIDSpan, a.first+7*ident.ProducerIDSpan
	a.end.Store(start + 1000)
	if a.own(source) || a.reserved(source) || !a.own(start) {
		t.Errorf("the source's id is own: %t, reserved: %t; a new one is own: %t", a.own(source), a.reserved(source), a.own(start))
	}
}
