package relaying

import (
	"bytes"
	"iter"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func partitionsOf(response *kmsg.FetchResponse) iter.Seq[*kmsg.FetchResponseTopicPartition] {
	return func(yield func(*kmsg.FetchResponseTopicPartition) bool) {
		for _, topic := range response.Topics {
			for i := range topic.Partitions {
				if !yield(&topic.Partitions[i]) {
					return
				}
			}
		}
	}
}

func recordBytes(response *kmsg.FetchResponse) (n int64) {
	for p := range partitionsOf(response) {
		n += int64(len(p.RecordBatches))
	}
	return n
}

// detach copies what a response has in its connection's buffer, which is reused once the handler returns. It appends the records to into.
func detach(response *kmsg.FetchResponse, into []byte) {
	response.UnknownTags = cloneTags(&response.UnknownTags)
	for p := range partitionsOf(response) {
		at := len(into)
		into = append(into, p.RecordBatches...)
		p.UnknownTags, p.RecordBatches = cloneTags(&p.UnknownTags), into[at:len(into):len(into)]
	}
}

func cloneTags(tags *kmsg.Tags) (clone kmsg.Tags) {
	tags.Each(func(tag uint32, value []byte) { clone.Set(tag, bytes.Clone(value)) })
	return clone
}
