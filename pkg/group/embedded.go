package group

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// consumerProtocolType is the protocol type of classic groups whose subscriptions and assignments the coordinator can
// read. Those of other types, such as Kafka Connect's, are opaque.
const consumerProtocolType = "consumer"

// latestEmbeddedVersion is the newest known version of the subscription and assignment. Newer ones only add fields.
const latestEmbeddedVersion = 3

var errTooManyEntries = fmt.Errorf("a member's subscription or assignment lists more than %d topics and partitions",
	MaxEmbeddedEntries)

// embeddedReader decodes a subscription or an assignment. To the request decoder these are opaque bytes, so it is this
// reader that bounds their decoded size: an empty name takes 2 bytes in the request and 16 in a list.
type embeddedReader struct {
	kbin.Reader
	entries int
}

func readList[T any](r *embeddedReader, element func() T) (list []T) {
	n := max(int(r.ArrayLen()), 0)
	r.entries += n
	if r.entries > MaxEmbeddedEntries {
		return nil
	}
	for list = slices.Grow(list, n); len(list) < n && r.Ok(); {
		list = append(list, element())
	}
	return list
}

func (r *embeddedReader) err() error {
	if r.entries > MaxEmbeddedEntries {
		return errTooManyEntries
	}
	return r.Complete()
}

// parseSubscription decodes the metadata of a classic consumer. Some clients claim a version whose fields they do not
// send, so it falls back to version 0.
func parseSubscription(metadata []byte) (kmsg.ConsumerMemberMetadata, error) {
	r := &embeddedReader{Reader: kbin.Reader{Src: metadata}}
	version := r.Int16()
	basic := kmsg.ConsumerMemberMetadata{Topics: readList(r, r.String), UserData: r.NullableBytes()}
	if err := r.err(); err != nil || version < 1 {
		return basic, err
	}
	full := basic
	full.OwnedPartitions = readList(r, func() kmsg.ConsumerMemberMetadataOwnedPartition {
		return kmsg.ConsumerMemberMetadataOwnedPartition{Topic: r.String(), Partitions: readList(r, r.Int32)}
	})
	if version >= 2 {
		full.Generation = r.Int32()
	}
	if version >= 3 {
		full.Rack = r.NullableString()
	}
	if err := r.err(); err == nil || errors.Is(err, errTooManyEntries) {
		return full, err
	}
	return basic, nil
}

func decodeAssignment(encoded []byte) (kmsg.ConsumerMemberAssignment, error) {
	r := &embeddedReader{Reader: kbin.Reader{Src: encoded}}
	assignment := kmsg.ConsumerMemberAssignment{Version: r.Int16()}
	assignment.Topics = readList(r, func() kmsg.ConsumerMemberAssignmentTopic {
		return kmsg.ConsumerMemberAssignmentTopic{Topic: r.String(), Partitions: readList(r, r.Int32)}
	})
	assignment.UserData = r.NullableBytes()
	return assignment, r.err()
}

// sameTopics reports whether 2 subscriptions name the same topics. Unreadable ones count as the same.
func sameTopics(a, b []byte) bool {
	first, errFirst := parseSubscription(a)
	second, errSecond := parseSubscription(b)
	return errFirst != nil || errSecond != nil || slices.Equal(sortedNames(first.Topics), sortedNames(second.Topics))
}

// revokesPartitions reports whether an assignment lacks a partition that the member owned when it joined. A cooperative
// leader leaves such a partition unassigned, and relies on its previous owner to start another rebalance (KIP-429). The
// result is false if either argument is unreadable.
func revokesPartitions(metadata, encodedAssignment []byte) bool {
	subscription, errSubscription := parseSubscription(metadata)
	assignment, errAssignment := decodeAssignment(encodedAssignment)
	if errSubscription != nil || errAssignment != nil && len(encodedAssignment) > 0 {
		return false
	}
	assigned := map[string][]int32{}
	for _, t := range assignment.Topics {
		assigned[t.Topic] = append(assigned[t.Topic], t.Partitions...)
	}
	for _, indexes := range assigned {
		slices.Sort(indexes)
	}
	for _, t := range subscription.OwnedPartitions {
		indexes := assigned[t.Topic]
		for _, index := range t.Partitions {
			if _, kept := slices.BinarySearch(indexes, index); !kept {
				return true
			}
		}
	}
	return false
}

// memberValue describes a classic member as a member of a consumer group.
func memberValue(m classicMetadata, subscription kmsg.ConsumerMemberMetadata) record.MemberValue {
	return record.MemberValue{
		InstanceID: m.instanceID, RackID: subscription.Rack, ClientID: m.clientID, ClientHost: m.clientHost,
		Topics: sortedNames(subscription.Topics), RebalanceTimeoutMillis: m.rebalanceTimeoutMillis,
		Classic: &record.ClassicMember{SessionTimeoutMillis: m.sessionTimeoutMillis, Protocols: m.protocols},
	}
}

// appendExisting adds the partitions of a topic that exist.
func appendExisting(topics Topics, list []ident.TopicPartition, name string, indexes []int32) []ident.TopicPartition {
	topic, _ := topics.ByName(name)
	for _, index := range indexes {
		if index >= 0 && index < topic.Partitions {
			list = append(list, ident.TopicPartition{Topic: topic.ID, Index: index})
		}
	}
	return list
}

// ownedPartitions returns what a cooperative member still consumes while it rejoins. An eager member owns nothing then.
func ownedPartitions(topics Topics, subscription kmsg.ConsumerMemberMetadata) partitions {
	var list []ident.TopicPartition
	for _, t := range subscription.OwnedPartitions {
		list = appendExisting(topics, list, t.Topic, t.Partitions)
	}
	return newPartitions(list)
}
