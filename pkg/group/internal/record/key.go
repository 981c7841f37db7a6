// Package record encodes the keys and values of __consumer_offsets in Apache Kafka's format. kmsg provides the values
// of offsets and classic groups; this package adds the keys and the values of consumer groups (KIP-848)
// and share groups (KIP-932).
package record

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Type is the first field of a key.
type Type int16

// The record types of offsets, and of classic, consumer and share groups.
const (
	LegacyOffset      Type = 0
	Offset            Type = 1
	ClassicGroup      Type = 2
	GroupEpoch        Type = 3
	PartitionMetadata Type = 4 // written by Kafka 4.0 only
	Member            Type = 5
	AssignmentEpoch   Type = 6
	TargetAssignment  Type = 7
	CurrentAssignment Type = 8
	ShareMember       Type = 10
	ShareGroup        Type = 11
	Regex             Type = 16
	// ShareState and ShareUpdate are Highwater's own. Kafka skips both.
	ShareState  Type = 10_000
	ShareUpdate Type = 10_001
	// ShareRun is Highwater's own too. Kafka and 0.5.0 skip it.
	ShareRun Type = 10_002
)

// ErrOtherType reports a key of another type, such as those of Kafka's streams groups.
var ErrOtherType = errors.New("unknown record type")

// Key identifies a record.
type Key struct {
	Type  Type
	Group string
	// Name is the topic of an offset, the 16 bytes of a share state's topic id, the id of a member, or a regular
	// expression.
	Name      string
	Partition int32
	// Offset is the first one of a ShareRun.
	Offset ident.Offset
}

func (t Type) hasName() bool {
	return t.hasPartition() || t == Member || t == TargetAssignment || t == CurrentAssignment || t == Regex ||
		t == ShareMember
}

func (t Type) hasPartition() bool {
	return t == LegacyOffset || t == Offset || t == ShareState || t == ShareUpdate || t == ShareRun
}

func (t Type) known() bool {
	return t >= LegacyOffset && t <= CurrentAssignment || t == Regex || t == ShareMember || t == ShareGroup ||
		t == ShareState || t == ShareUpdate || t == ShareRun
}

// Encode returns the key's bytes.
func (k Key) Encode() []byte {
	b := kbin.AppendInt16(make([]byte, 0, 10+len(k.Group)+len(k.Name)), int16(k.Type))
	b = kbin.AppendString(b, k.Group)
	if k.Type.hasName() {
		b = kbin.AppendString(b, k.Name)
	}
	if k.Type.hasPartition() {
		b = kbin.AppendInt32(b, k.Partition)
	}
	if k.Type == ShareRun {
		b = kbin.AppendInt64(b, int64(k.Offset))
	}
	return b
}

// DecodeKey reads what Encode writes.
func DecodeKey(b []byte) (Key, error) {
	r := kbin.Reader{Src: b}
	k := Key{Type: Type(r.Int16())}
	if !k.Type.known() {
		return k, ErrOtherType
	}
	k.Group = r.String()
	if k.Type.hasName() {
		k.Name = r.String()
	}
	if k.Type.hasPartition() {
		k.Partition = r.Int32()
	}
	if k.Type == ShareRun {
		k.Offset = ident.Offset(r.Int64())
	}
	return k, r.Complete()
}
