package share

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Archives travel in tagged fields of Kafka's messages, which brokers of 0.5.0 ignore. Each field is a list of structs in the
// encoding of encoding/binary, so a change to Letter, Run or Archived needs a new tag.
const (
	lettersTag  = 10_002 // in a WriteEntry
	logStartTag = 10_003 // in a WriteEntry
	archiveTag  = 10_004 // in a DescribedPartition
	redrivenTag = 10_005 // in an AlterShareGroupOffsets request
)

// setList requires a T of fixed size.
func setList[T any](tags *kmsg.Tags, tag uint32, list []T) {
	value, _ := binary.Append(nil, binary.BigEndian, list)
	tags.Set(tag, value)
}

// getList returns false if the field is absent.
func getList[T any](tags *kmsg.Tags, tag uint32) (list []T, found bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			list, found = make([]T, len(value)/binary.Size(new(T))), true
			_, _ = binary.Decode(value, binary.BigEndian, list) // The value is long enough.
		}
	})
	return list, found
}

// Write is what a leader sends to the coordinator, which stores all of it or nothing.
type Write struct {
	State
	// Archived has the records that State is the first to show as finished, and that have no dead letters.
	Archived []Letter
	// LogStart is at most the log start offset. The coordinator forgets the archived records below it.
	LogStart ident.Offset
}

// WriteEntry returns the request that stores w.
func (w Write) WriteEntry(index int32) WriteEntry {
	entry := w.State.WriteEntry(index)
	if len(w.Archived) > 0 {
		setList(&entry.UnknownTags, lettersTag, w.Archived)
	}
	if w.LogStart > 0 {
		setList(&entry.UnknownTags, logStartTag, []ident.Offset{w.LogStart})
	}
	return entry
}

// ParseWrite reverses Write.WriteEntry.
func ParseWrite(entry WriteEntry) (w Write, err error) {
	w.State, err = Written(entry)
	w.Archived, _ = getList[Letter](&entry.UnknownTags, lettersTag)
	if starts, _ := getList[ident.Offset](&entry.UnknownTags, logStartTag); len(starts) == 1 {
		w.LogStart = starts[0]
	}
	return w, err
}

// DescribedPartition is a partition of a DescribeShareGroupOffsets response.
type DescribedPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition

// Describe adds the archive to a response.
func (a Archive) Describe(p *DescribedPartition) { setList(&p.UnknownTags, archiveTag, a) }

// DescribedArchive reverses Archive.Describe. It returns false if the coordinator has not reported an archive.
func DescribedArchive(p *DescribedPartition) (Archive, bool) {
	return getList[Run](&p.UnknownTags, archiveTag)
}

// Archived identifies an archived record.
type Archived struct {
	ident.TopicPartition
	Offset ident.Offset
}

// MaxRedriven limits the records of a RedrivenRequest.
const MaxRedriven = 1000

// RedrivenRequest removes records from a group's archives, even while it has members. It has no topics, so it changes no offset.
func RedrivenRequest(group string, records []Archived) *kmsg.AlterShareGroupOffsetsRequest {
	request := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group}
	setList(&request.UnknownTags, redrivenTag, records)
	return request
}

// ParseRedriven reverses RedrivenRequest. It returns false for a request that resets offsets.
func ParseRedriven(request *kmsg.AlterShareGroupOffsetsRequest) ([]Archived, bool) {
	return getList[Archived](&request.UnknownTags, redrivenTag)
}
