package logposition

import "github.com/twmb/franz-go/pkg/kmsg"

// AcceptLossRequest returns the DeleteRecords request that accepts the loss of some offsets, as nodeapi.FormatRanges lists
// them. A broker that ignores the tag deletes the records below offset 0, which are none, and responds with its log start.
// One that knows it responds with the low watermark -1.
func AcceptLossRequest(topic string, index int32, offsets string) *kmsg.DeleteRecordsRequest {
	p := kmsg.DeleteRecordsRequestTopicPartition{Partition: index}
	p.UnknownTags.Set(tag, []byte(offsets))
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{p}}}
	return request
}

// AcceptedLoss returns the offsets of an AcceptLossRequest, or false for an ordinary deletion.
func AcceptedLoss(p *kmsg.DeleteRecordsRequestTopicPartition) (offsets string, ok bool) {
	in, ok := field(&p.UnknownTags)
	return string(in.Src), ok
}
