package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// PartitionRef identifies a partition by topic name and index.
type PartitionRef struct {
	Topic string
	Index int32
}

// String returns Kafka's notation, such as orders-0.
func (p PartitionRef) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Maintenance has the admin calls for rolling updates, scaling and rebalancing. Like those of Admin, every call is
// bounded by AdminTimeout and safe to repeat, and a rejection by the controller is a RefusedError.
type Maintenance interface {
	// ElectPreferred moves the leadership of each partition to its first replica. It skips a partition that no longer
	// exists, or whose preferred replica already leads or is not in sync. An empty list does nothing.
	ElectPreferred(ctx context.Context, partitions []PartitionRef) error
	// ElectUnclean elects any live replica of each leaderless partition, which can lose acknowledged records. It skips a
	// partition that no longer exists, has a leader or has no live replica. An empty list does nothing.
	ElectUnclean(ctx context.Context, partitions []PartitionRef) error
	// Unregister removes a broker's registration. A broker that is not registered is not an error.
	Unregister(ctx context.Context, broker ident.NodeID) error
	// PartitionBytes returns the size of the largest replica of each partition on the active brokers. It fails if any
	// of them does not respond. A simulation that does not know the sizes returns nil.
	PartitionBytes(ctx context.Context) (map[PartitionRef]int64, error)
	// TailBytes returns how much a new replica of each tiered partition would copy. It omits the partitions whose leaders
	// do not respond within AdminTimeout, and sends no request if no topic is tiered.
	TailBytes(ctx context.Context) map[PartitionRef]int64
	// TrafficReports returns the traffic of the brokers that respond within AdminTimeout.
	TrafficReports(ctx context.Context, brokers []int32) map[ident.NodeID]nodeapi.Traffic
}

// The election types of ElectLeaders (KIP-460).
const (
	preferredElection int8 = 0
	uncleanElection   int8 = 1
)

// maxElections limits the partitions in one ElectLeaders request, so that the controller can commit it as one batch.
const maxElections = 1000

func (l *live) ElectPreferred(ctx context.Context, partitions []PartitionRef) error {
	return controllerAdmin{l.request}.elect(ctx, preferredElection, partitions)
}

func (l *live) ElectUnclean(ctx context.Context, partitions []PartitionRef) error {
	return controllerAdmin{l.request}.elect(ctx, uncleanElection, partitions)
}

func (l *live) Unregister(ctx context.Context, broker ident.NodeID) error {
	return controllerAdmin{l.request}.unregister(ctx, broker)
}

// elect returns the first error. A partition that fails does not keep the others from being elected.
func (a controllerAdmin) elect(ctx context.Context, kind int8, partitions []PartitionRef) error {
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	var first error
	for chunk := range slices.Chunk(partitions, maxElections) {
		response, err := ask[*kmsg.ElectLeadersResponse](ctx, a, electRequest(kind, chunk))
		if err != nil {
			return err
		}
		if err := refusal(response.ErrorCode, nil); err != nil {
			return fmt.Errorf("elect leaders: %w", err)
		}
		if first == nil {
			first = electionError(response)
		}
	}
	return first
}

func electRequest(kind int8, partitions []PartitionRef) *kmsg.ElectLeadersRequest {
	request := kmsg.NewPtrElectLeadersRequest()
	request.ElectionType, request.TimeoutMillis = kind, timeoutMillis()
	positions := map[string]int{}
	for _, p := range partitions {
		i, found := positions[p.Topic]
		if !found {
			i = len(request.Topics)
			positions[p.Topic] = i
			topic := kmsg.NewElectLeadersRequestTopic()
			topic.Topic = p.Topic
			request.Topics = append(request.Topics, topic)
		}
		request.Topics[i].Partitions = append(request.Topics[i].Partitions, p.Index)
	}
	return request
}

func electionError(response *kmsg.ElectLeadersResponse) error {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			switch p.ErrorCode {
			case 0, kerr.ElectionNotNeeded.Code, kerr.UnknownTopicOrPartition.Code,
				kerr.PreferredLeaderNotAvailable.Code, kerr.EligibleLeadersNotAvailable.Code:
			default:
				return wrap(explained(p.ErrorCode, p.ErrorMessage), "elect a leader for", PartitionRef{t.Topic, p.Partition}.String())
			}
		}
	}
	return nil
}

func (a controllerAdmin) unregister(ctx context.Context, broker ident.NodeID) error {
	request := kmsg.NewPtrUnregisterBrokerRequest()
	request.BrokerID = int32(broker)
	response, err := ask[*kmsg.UnregisterBrokerResponse](ctx, a, request)
	if err != nil {
		return err
	}
	err = explained(response.ErrorCode, response.ErrorMessage)
	if errors.Is(err, kerr.BrokerIDNotRegistered) {
		return nil
	}
	return wrap(err, "unregister broker", fmt.Sprint(broker))
}
