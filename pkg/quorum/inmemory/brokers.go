package inmemory

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// StartBroker sends the registration and the first heartbeat of a broker that starts after a clean shutdown.
func (c *Controller) StartBroker(id ident.NodeID, directory ident.UUID, rack string) error {
	c.Fence(id)
	register := kmsg.NewPtrBrokerRegistrationRequest()
	register.Version = register.MaxVersion()
	register.BrokerID, register.LogDirs = int32(id), [][16]byte{directory}
	copy(register.IncarnationID[:], fmt.Sprint("start", c.Offset()))
	if rack != "" {
		register.Rack = &rack
	}
	if previous, registered := c.image.Broker(id); registered && slices.Contains(previous.LogDirs, directory) {
		register.PreviousBrokerEpoch = previous.Epoch
	}
	for _, f := range controller.SupportedFeatures() {
		register.Features = append(register.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.MinSupportedVersion, MaxSupportedVersion: f.MaxSupportedVersion,
		})
	}
	var response *kmsg.BrokerRegistrationResponse
	// The controller asks for a retry while it removes the previous incarnation from more ISRs than fit into a batch.
	for response == nil || response.ErrorCode == kerr.RequestTimedOut.Code {
		decision := c.core.BrokerRegistration(instant, register)
		c.commit(decision)
		response, _ = decision.Response.(*kmsg.BrokerRegistrationResponse)
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return fmt.Errorf("simulate the registration of broker %d: %w", id, err)
	}
	heartbeat := kmsg.NewPtrBrokerHeartbeatRequest()
	heartbeat.BrokerID, heartbeat.BrokerEpoch, heartbeat.CurrentMetadataOffset = int32(id), response.BrokerEpoch, int64(c.Offset())
	c.commit(c.core.BrokerHeartbeat(instant, heartbeat))
	return nil
}

// Fence does what the controller does when a broker has stopped.
func (c *Controller) Fence(id ident.NodeID) {
	if broker, registered := c.image.Broker(id); registered {
		c.commit(c.core.Unreachable(instant, id, broker.Epoch, instant)...)
	}
}

// heartbeats returns one for each active broker. They offer no log positions, so unclean elections do not wait for any.
func heartbeats(image *metadata.Image) (requests []*kmsg.BrokerHeartbeatRequest) {
	for broker := range image.Brokers() {
		if broker.Active() {
			requests = append(requests, &kmsg.BrokerHeartbeatRequest{BrokerID: int32(broker.ID), BrokerEpoch: broker.Epoch, CurrentMetadataOffset: -1})
		}
	}
	return requests
}
