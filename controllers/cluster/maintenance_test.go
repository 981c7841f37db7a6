package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ Maintenance = (*live)(nil)

// electing returns an admin that records ElectLeaders requests and responds with the code of each partition.
func electing(t *testing.T, requests *[]*kmsg.ElectLeadersRequest, code func(PartitionRef) int16) controllerAdmin {
	return answering(t, func(body kmsg.Request) kmsg.Response {
		request := body.(*kmsg.ElectLeadersRequest)
		*requests = append(*requests, request)
		response := kmsg.NewPtrElectLeadersResponse()
		for _, requested := range request.Topics {
			topic := kmsg.ElectLeadersResponseTopic{Topic: requested.Topic}
			for _, index := range requested.Partitions {
				topic.Partitions = append(topic.Partitions,
					kmsg.ElectLeadersResponseTopicPartition{Partition: index, ErrorCode: code(PartitionRef{requested.Topic, index})})
			}
			response.Topics = append(response.Topics, topic)
		}
		return response
	}).(controllerAdmin)
}

// A request with null topics would elect every partition of the cluster.
func TestElectionOfNoPartitionsSendsNoRequest(t *testing.T) {
	var requests []*kmsg.ElectLeadersRequest
	admin := electing(t, &requests, func(PartitionRef) int16 { return 0 })
	if err := admin.elect(t.Context(), uncleanElection, nil); err != nil || len(requests) != 0 {
		t.Errorf("sent %d requests, error %v", len(requests), err)
	}
}

func TestLargeElectionIsChunkedAndContinuesAfterAPartitionFails(t *testing.T) {
	var partitions []PartitionRef
	for i := range int32(2*maxElections + 1) {
		partitions = append(partitions, PartitionRef{[]string{"a", "b"}[i%2], i})
	}
	var requests []*kmsg.ElectLeadersRequest
	var elected []PartitionRef
	admin := electing(t, &requests, func(p PartitionRef) int16 {
		elected = append(elected, p)
		if p.Index == 3 {
			return kerr.PolicyViolation.Code
		}
		return 0
	})
	err := admin.elect(t.Context(), uncleanElection, partitions)
	if !errors.Is(err, kerr.PolicyViolation) || !strings.Contains(err.Error(), "b-3") {
		t.Errorf("error %v, want a policy violation of b-3", err)
	}
	slices.SortFunc(elected, func(a, b PartitionRef) int { return int(a.Index - b.Index) })
	if len(requests) != 3 || len(requests[0].Topics) != 2 || requests[2].ElectionType != uncleanElection || !slices.Equal(elected, partitions) {
		t.Errorf("%d requests elected %d of %d partitions", len(requests), len(elected), len(partitions))
	}
}

func TestElectionsThatAreUnnecessaryOrImpossibleAreSkipped(t *testing.T) {
	for code, want := range map[*kerr.Error]error{
		kerr.ElectionNotNeeded: nil, kerr.PreferredLeaderNotAvailable: nil, kerr.EligibleLeadersNotAvailable: nil,
		kerr.UnknownTopicOrPartition: nil, kerr.RequestTimedOut: kerr.RequestTimedOut,
	} {
		admin := electing(t, new([]*kmsg.ElectLeadersRequest), func(PartitionRef) int16 { return code.Code })
		if err := admin.elect(t.Context(), preferredElection, []PartitionRef{{"orders", 0}}); !errors.Is(err, want) {
			t.Errorf("%s: error %v, want %v", code.Message, err, want)
		}
	}
}

func TestElectionFailsOnAnInactiveController(t *testing.T) {
	admin := answering(t, func(kmsg.Request) kmsg.Response {
		return &kmsg.ElectLeadersResponse{ErrorCode: kerr.NotController.Code}
	}).(controllerAdmin)
	if err := admin.elect(t.Context(), preferredElection, []PartitionRef{{"orders", 0}}); !errors.Is(err, kerr.NotController) {
		t.Errorf("error %v, want NOT_CONTROLLER", err)
	}
}

func TestUnregisterIsSafeToRepeat(t *testing.T) {
	for code, want := range map[int16]error{0: nil, kerr.BrokerIDNotRegistered.Code: nil, kerr.NotController.Code: kerr.NotController} {
		admin := answering(t, func(request kmsg.Request) kmsg.Response {
			if id := request.(*kmsg.UnregisterBrokerRequest).BrokerID; id != 3 {
				t.Errorf("unregistered broker %d, want 3", id)
			}
			return &kmsg.UnregisterBrokerResponse{ErrorCode: code}
		}).(controllerAdmin)
		if err := admin.unregister(t.Context(), 3); !errors.Is(err, want) {
			t.Errorf("code %d: error %v, want %v", code, err, want)
		}
	}
}

func TestUnknownHighWatermarkIsReplacedByTheLogEndOffset(t *testing.T) {
	partition := kmsg.DescribeQuorumResponseTopicPartition{
		HighWatermark: -1, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{LogEndOffset: -1}, {LogEndOffset: 17}},
	}
	if got := committedBound(partition); got != 17 {
		t.Errorf("got %d, want 17", got)
	}
}

func TestImagePositionAdvancesWithRecordsThatChangeNothing(t *testing.T) {
	loader := metadata.NewLoader(metadata.Empty(), 0)
	run := &following{live: &live{notify: func(Change) { t.Error("unexpected change") }}, done: true, exits: &ISRExitLog{}}
	for _, b := range []metadata.Batch{
		{BaseOffset: 0, LastOffset: 1, Epoch: 1}, // A control batch has no metadata records.
		{BaseOffset: 2, LastOffset: 2, Epoch: 1, Records: []metadata.Record{&metadata.NoOpRecord{}}},
	} {
		if err := loader.Load(b); err != nil {
			t.Fatal(err)
		}
		delta, image := loader.Publish()
		run.step(observer.Step{New: image, Delta: delta})
		if offset, _ := run.live.State().Image.Position(); offset != b.LastOffset {
			t.Errorf("image is at offset %d, want %d", offset, b.LastOffset)
		}
	}
}
