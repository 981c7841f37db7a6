package record

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/highwater-io/highwater/pkg/ident"
)

// GroupEpochValue is Kafka's ConsumerGroupMetadataValue.
type GroupEpochValue struct {
	Epoch int32
	// MetadataHash summarizes the subscribed topics, so that a change while no coordinator was active is noticed.
	MetadataHash int64
}

func (v *GroupEpochValue) appendTo(b []byte) []byte {
	b = kbin.AppendInt32(b, v.Epoch)
	if v.MetadataHash == 0 {
		return appendNoTags(b)
	}
	return appendTag(b, kbin.AppendInt64(nil, v.MetadataHash))
}

func (v *GroupEpochValue) readFrom(r *kbin.Reader) {
	*v = GroupEpochValue{Epoch: r.Int32()}
	readTags(r, func(r *kbin.Reader) { v.MetadataHash = r.Int64() })
}

// Protocol is one assignment protocol of a classic member, with the member's subscription in that protocol.
type Protocol struct {
	Name     string
	Metadata []byte
}

// ClassicMember describes a member of a consumer group that uses the classic protocol.
type ClassicMember struct {
	SessionTimeoutMillis int32
	Protocols            []Protocol
}

// MemberValue is Kafka's ConsumerGroupMemberMetadataValue.
type MemberValue struct {
	InstanceID, RackID     *string
	ClientID, ClientHost   string
	Topics                 []string // sorted
	Regex                  string
	RebalanceTimeoutMillis int32
	Assignor               *string
	Classic                *ClassicMember
}

func (v *MemberValue) appendTo(b []byte) []byte {
	b = kbin.AppendCompactNullableString(b, v.InstanceID)
	b = kbin.AppendCompactNullableString(b, v.RackID)
	b = kbin.AppendCompactString(b, v.ClientID)
	b = kbin.AppendCompactString(b, v.ClientHost)
	b = appendArray(b, v.Topics, kbin.AppendCompactString)
	b = kbin.AppendCompactString(b, v.Regex)
	b = kbin.AppendInt32(b, v.RebalanceTimeoutMillis)
	b = kbin.AppendCompactNullableString(b, v.Assignor)
	if v.Classic == nil {
		return appendTag(b, []byte{0}) // null; Kafka reads an absent field as a classic member without protocols
	}
	classic := kbin.AppendInt32([]byte{1}, v.Classic.SessionTimeoutMillis) // 1: the struct is not null
	classic = appendArray(classic, v.Classic.Protocols, func(b []byte, p Protocol) []byte {
		return appendNoTags(kbin.AppendCompactBytes(kbin.AppendCompactString(b, p.Name), p.Metadata))
	})
	return appendTag(b, appendNoTags(classic))
}

func (v *MemberValue) readFrom(r *kbin.Reader) {
	*v = MemberValue{
		InstanceID: r.CompactNullableString(), RackID: r.CompactNullableString(),
		ClientID: r.CompactString(), ClientHost: r.CompactString(),
		Topics: readArray(r, (*kbin.Reader).CompactString),
	}
	slices.Sort(v.Topics)
	if regex := r.CompactNullableString(); regex != nil {
		v.Regex = *regex
	}
	v.RebalanceTimeoutMillis, v.Assignor = r.Int32(), r.CompactNullableString()
	readTags(r, func(r *kbin.Reader) {
		if r.Int8() <= 0 {
			return
		}
		v.Classic = &ClassicMember{SessionTimeoutMillis: r.Int32()}
		v.Classic.Protocols = readArray(r, func(r *kbin.Reader) Protocol {
			defer readTags(r, nil)
			return Protocol{Name: r.CompactString(), Metadata: bytes.Clone(r.CompactBytes())}
		})
		readTags(r, nil)
	})
}

// AssignmentEpochValue is Kafka's ConsumerGroupTargetAssignmentMetadataValue.
type AssignmentEpochValue struct {
	Epoch int32
}

func (v *AssignmentEpochValue) appendTo(b []byte) []byte {
	return appendNoTags(kbin.AppendInt32(b, v.Epoch))
}

func (v *AssignmentEpochValue) readFrom(r *kbin.Reader) {
	v.Epoch = r.Int32()
	readTags(r, nil)
}

// TargetAssignmentValue is Kafka's ConsumerGroupTargetAssignmentMemberValue.
type TargetAssignmentValue struct {
	Partitions []ident.TopicPartition // sorted
}

func (v *TargetAssignmentValue) appendTo(b []byte) []byte {
	return appendNoTags(appendPartitions(b, v.Partitions))
}

func (v *TargetAssignmentValue) readFrom(r *kbin.Reader) {
	v.Partitions = readPartitions(r)
	readTags(r, nil)
}

// MemberState is a member's progress towards its target assignment.
type MemberState int8

// The member states, with Kafka's values.
const (
	// Stable members own their target assignment of their epoch.
	Stable MemberState = iota
	// Unrevoked members must revoke partitions before they advance to the next epoch.
	Unrevoked
	// Unreleased members wait for partitions that others still own.
	Unreleased
)

// CurrentAssignmentValue is Kafka's ConsumerGroupCurrentMemberAssignmentValue.
type CurrentAssignmentValue struct {
	Epoch, PreviousEpoch int32
	State                MemberState
	Assigned, Revoking   []ident.TopicPartition // sorted
	// AssignedSince and RevokingSince hold, for each of those partitions, the epoch from which the member has held it
	// without interruption (KIP-1251). They are nil if that is unknown, as in the records of Kafka 4.1.
	AssignedSince, RevokingSince []int32
}

func (v *CurrentAssignmentValue) appendTo(b []byte) []byte {
	b = kbin.AppendInt8(kbin.AppendInt32(kbin.AppendInt32(b, v.Epoch), v.PreviousEpoch), int8(v.State))
	return appendNoTags(appendHeld(appendHeld(b, v.Assigned, v.AssignedSince), v.Revoking, v.RevokingSince))
}

func (v *CurrentAssignmentValue) readFrom(r *kbin.Reader) {
	v.Epoch, v.PreviousEpoch, v.State = r.Int32(), r.Int32(), MemberState(r.Int8())
	v.Assigned, v.AssignedSince = readHeld(r)
	v.Revoking, v.RevokingSince = readHeld(r)
	readTags(r, nil)
}

// RegexValue is Kafka's ConsumerGroupRegularExpressionValue: the topics that a regular expression matches.
type RegexValue struct {
	Topics []string // sorted
	// Version is the metadata offset at which Kafka resolved the expression. Highwater writes 0, which makes Kafka
	// resolve it again.
	Version         int64
	TimestampMillis int64
}

func (v *RegexValue) appendTo(b []byte) []byte {
	b = appendArray(b, v.Topics, kbin.AppendCompactString)
	return appendNoTags(kbin.AppendInt64(kbin.AppendInt64(b, v.Version), v.TimestampMillis))
}

func (v *RegexValue) readFrom(r *kbin.Reader) {
	*v = RegexValue{Topics: readArray(r, (*kbin.Reader).CompactString), Version: r.Int64(), TimestampMillis: r.Int64()}
	slices.Sort(v.Topics)
	readTags(r, nil)
}
