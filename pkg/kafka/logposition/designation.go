package logposition

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DesignatedElection is a private election type of ElectLeaders: an unclean election of one named replica. A tagged
// field alone would not be safe, because a controller that ignores it would elect another replica. It rejects an
// unknown type.
const DesignatedElection int8 = 72

// Designation is an administrator's choice of a leader, and the state on which it was based.
type Designation struct {
	Leader ident.NodeID
	state  []byte
}

// DesignationRequest returns the request that elects leader, provided that the partition is still as in image.
func DesignationRequest(image *metadata.Image, topic *metadata.Topic, index int32, leader ident.NodeID) *kmsg.ElectLeadersRequest {
	request := kmsg.NewPtrElectLeadersRequest()
	request.Version, request.ElectionType = 2, DesignatedElection
	request.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic.Name, Partitions: []int32{index}}}
	request.UnknownTags.Set(tag, append(kbin.AppendInt32(nil, int32(leader)), state(image, ident.TopicPartition{Topic: topic.ID, Index: index})...))
	return request
}

// DesignationOf returns false unless the request is a well-formed designated election.
func DesignationOf(request *kmsg.ElectLeadersRequest) (Designation, bool) {
	in, _ := field(&request.UnknownTags)
	d := Designation{Leader: ident.NodeID(in.Int32())}
	d.state = in.Src
	return d, in.Ok() && request.ElectionType == DesignatedElection && len(request.Topics) == 1 && len(request.Topics[0].Partitions) == 1
}

// Current reports whether the candidates and their logs are the same as when the choice was made.
func (d Designation) Current(image *metadata.Image, partition ident.TopicPartition) bool {
	return bytes.Equal(d.state, state(image, partition))
}

// state encodes what determines the candidates of a leaderless partition. Their logs change only with an election or
// reported corruption, which raise the partition epoch, or with a restart, which raises the broker epoch.
func state(image *metadata.Image, partition ident.TopicPartition) []byte {
	b := kbin.AppendInt32(kbin.AppendUuid(nil, partition.Topic), partition.Index)
	p, ok := image.Partition(partition)
	if !ok {
		return b
	}
	b = kbin.AppendInt32(b, p.PartitionEpoch)
	for _, id := range p.Replicas {
		if broker, ok := image.Broker(id); ok && broker.Active() {
			b = kbin.AppendInt64(kbin.AppendInt32(b, int32(id)), broker.Epoch)
		}
	}
	return b
}
