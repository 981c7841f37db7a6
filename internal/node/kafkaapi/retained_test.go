package kafkaapi

import (
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// electedVoter becomes the active controller between the checks of a request and its decision.
type electedVoter struct{ *testController }

func (electedVoter) ControllerActive() bool        { return false }
func (electedVoter) DecidedImage() *metadata.Image { return metadata.Empty() }

func TestInactiveVoterAdmitsNoDeletionWithoutAuthorization(t *testing.T) {
	c := newTestController(t)
	body := &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"orders"}}
	envelope := wire.NewEnvelope(wire.Header{Key: body.Key(), Version: body.Version}, body, alice, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)})
	response := roundTrip(t, Backends{Controller: electedVoter{c}}, wire.Controller, wire.Principal{Type: "Node", Name: "1"}, envelope)
	_, exists := c.image.Topic("orders")
	if code := response.(*kmsg.EnvelopeResponse).ErrorCode; code != kerr.NotController.Code || !exists {
		t.Errorf("got error code %d, and orders exists: %t", code, exists)
	}
}
