package forecast

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// startBroker sends the registration and the first heartbeat of a broker that starts after a clean shutdown.
func (c *activeController) startBroker(id ident.NodeID, directory ident.UUID, rack string) error {
	c.fence(id)
	register := kmsg.NewPtrBrokerRegistrationRequest()
	register.Version = register.MaxVersion()
	register.BrokerID, register.LogDirs = int32(id), [][16]byte{directory}
	copy(register.IncarnationID[:], fmt.Sprint("plan", c.offset()))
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
	heartbeat.BrokerID, heartbeat.BrokerEpoch, heartbeat.CurrentMetadataOffset = int32(id), response.BrokerEpoch, int64(c.offset())
	c.commit(c.core.BrokerHeartbeat(instant, heartbeat))
	return nil
}

// catchUp has each leader add to its ISRs the replicas that are being added, and those on the brokers that have started.
// Any other replica is out of sync for an unknown reason, and stays so.
func (c *activeController) catchUp(started map[ident.NodeID]bool) {
	proposals := map[ident.NodeID][]kmsg.AlterPartitionRequestTopic{}
	for topic := range c.image.Topics() {
		for index, p := range topic.Partitions() {
			joining := slices.DeleteFunc(slices.Clone(p.Replicas), func(id ident.NodeID) bool {
				broker, registered := c.image.Broker(id)
				directory, _ := p.Directory(id)
				return slices.Contains(p.ISR, id) || !registered || !broker.Active() || directory == ident.LostDirectory ||
					!started[id] && !slices.Contains(p.Adding, id)
			})
			if len(joining) > 0 && p.Leader != ident.NoNode {
				proposals[p.Leader] = append(proposals[p.Leader], kmsg.AlterPartitionRequestTopic{
					TopicID: topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{c.proposal(index, p, joining)},
				})
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(proposals)) {
		if leader, registered := c.image.Broker(id); registered {
			request := kmsg.NewPtrAlterPartitionRequest()
			request.Version, request.BrokerID, request.BrokerEpoch, request.Topics = request.MaxVersion(), int32(id), leader.Epoch, proposals[id]
			c.commit(c.core.AlterPartition(instant, request))
		}
	}
}

func (c *activeController) proposal(index int32, p *metadata.Partition, joining []ident.NodeID) kmsg.AlterPartitionRequestTopicPartition {
	proposal := kmsg.AlterPartitionRequestTopicPartition{
		Partition: index, LeaderEpoch: int32(p.LeaderEpoch), PartitionEpoch: p.PartitionEpoch, LeaderRecoveryState: metadata.Recovered,
	}
	for _, id := range slices.Concat(p.ISR, joining) {
		if broker, registered := c.image.Broker(id); registered {
			proposal.NewEpochISR = append(proposal.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: int32(id), BrokerEpoch: broker.Epoch})
		}
	}
	return proposal
}
