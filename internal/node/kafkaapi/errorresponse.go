package kafkaapi

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
)

// rejecter returns a response that rejects a whole request with one error code.
type rejecter func(body kmsg.Request, code *kerr.Error) kmsg.Response

func rejectWith[R kmsg.Request](build func(R, *kerr.Error) kmsg.Response) rejecter {
	return func(body kmsg.Request, code *kerr.Error) kmsg.Response { return build(body.(R), code) }
}

// errorResponse is the default rejecter. It fits a response with a top-level error code, and those of the controller.
func errorResponse(body kmsg.Request, code *kerr.Error) kmsg.Response {
	resp := exec.NotController(body) // has an entry for each topic or resource of the request
	for _, at := range errorCodes(resp) {
		if *at == kerr.NotController.Code || *at == 0 {
			*at = code.Code
		}
	}
	return resp
}

// withErrorMessage sets the message of a response and of all its entries.
func withErrorMessage(resp kmsg.Response, message string) kmsg.Response {
	var set func(reflect.Value)
	set = func(v reflect.Value) {
		if field := v.FieldByName("ErrorMessage"); field.IsValid() {
			field.Set(reflect.ValueOf(&message))
		}
		forEachEntry(v, set)
	}
	set(reflect.ValueOf(resp).Elem())
	return resp
}

// errorCodes returns a pointer to a response's top-level error code or, if it has none, to those of its entries. kmsg
// has no accessors for them.
func errorCodes(resp kmsg.Response) []*int16 {
	return appendErrorCodes(nil, reflect.ValueOf(resp).Elem())
}

func appendErrorCodes(codes []*int16, v reflect.Value) []*int16 {
	if field := v.FieldByName("ErrorCode"); field.IsValid() {
		return append(codes, field.Addr().Interface().(*int16))
	}
	forEachEntry(v, func(entry reflect.Value) { codes = appendErrorCodes(codes, entry) })
	return codes
}

// forEachEntry visits the structs in the slices of a struct.
func forEachEntry(v reflect.Value, visit func(reflect.Value)) {
	for i := range v.NumField() {
		if entries := v.Field(i); entries.Kind() == reflect.Slice && entries.Type().Elem().Kind() == reflect.Struct {
			for j := range entries.Len() {
				visit(entries.Index(j))
			}
		}
	}
}

// isNotController reports whether a response indicates that this voter is not the leader.
func isNotController(resp kmsg.Response) bool {
	switch a := resp.(type) {
	case *kmsg.DescribeQuorumResponse:
		return len(a.Topics) > 0 && len(a.Topics[0].Partitions) > 0 && a.Topics[0].Partitions[0].ErrorCode == kerr.NotLeaderForPartition.Code
	case *kmsg.AddRaftVoterResponse:
		return a.ErrorCode == kerr.NotLeaderForPartition.Code
	case *kmsg.RemoveRaftVoterResponse:
		return a.ErrorCode == kerr.NotLeaderForPartition.Code
	}
	codes := errorCodes(resp)
	return len(codes) > 0 && *codes[0] == kerr.NotController.Code
}

func rejectedConfigs(body *kmsg.DescribeConfigsRequest, code *kerr.Error, message string) kmsg.Response {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	for _, resource := range body.Resources {
		resp.Resources = append(resp.Resources, rejectedResource(resource, code, message))
	}
	return resp
}

// rejectedFetch repeats the code for each partition, because versions before 7 have no top-level code.
func rejectedFetch(body *kmsg.FetchRequest, code *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrFetchResponse()
	resp.ErrorCode = code.Code
	for _, t := range body.Topics {
		topic := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			part := kmsg.NewFetchResponseTopicPartition()
			part.Partition, part.ErrorCode, part.HighWatermark = p.Partition, code.Code, -1
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// rejectedElections repeats the code for each partition, because version 0 has no top-level code.
func rejectedElections(body *kmsg.ElectLeadersRequest, code *kerr.Error) kmsg.Response {
	resp := &kmsg.ElectLeadersResponse{ErrorCode: code.Code}
	for _, t := range body.Topics {
		topic := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ElectLeadersResponseTopicPartition{Partition: index, ErrorCode: code.Code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// rejectedReassignments repeats the code for each partition, as Kafka does.
func rejectedReassignments(body *kmsg.AlterPartitionAssignmentsRequest, code *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.ErrorCode = code.Code
	for _, t := range body.Topics {
		topic := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: p.Partition, ErrorCode: code.Code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func rejectedDescribeConfigs(body *kmsg.DescribeConfigsRequest, code *kerr.Error) kmsg.Response {
	return rejectedConfigs(body, code, code.Description)
}

func rejectedAlterReplicaLogDirs(body *kmsg.AlterReplicaLogDirsRequest, code *kerr.Error) kmsg.Response {
	return replicaLogDirsResponse(body, func(string, string, int32) *kerr.Error { return code })
}

func rejectedAddPartitionsToTxn(_ *kmsg.AddPartitionsToTxnRequest, code *kerr.Error) kmsg.Response {
	return &kmsg.AddPartitionsToTxnResponse{ErrorCode: code.Code}
}

func rejectedWriteTxnMarkers(body *kmsg.WriteTxnMarkersRequest, code *kerr.Error) kmsg.Response {
	resp, _ := markersResponse(body, code.Code)
	return resp
}

func rejectedInitProducerID(_ *kmsg.InitProducerIDRequest, code *kerr.Error) kmsg.Response {
	return &kmsg.InitProducerIDResponse{ErrorCode: code.Code, ProducerID: -1, ProducerEpoch: -1}
}

// Only a peer rule rejects the following APIs as a whole. Their clients expect TOPIC_AUTHORIZATION_FAILED.

func deniedMetadata(body *kmsg.MetadataRequest, _ *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	for _, t := range body.Topics {
		resp.Topics = append(resp.Topics, failedTopic(t.Topic, t.TopicID, kerr.TopicAuthorizationFailed))
	}
	return resp
}

func deniedDeleteRecords(body *kmsg.DeleteRecordsRequest, _ *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	for _, t := range body.Topics {
		topic := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.DeleteRecordsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code, LowWatermark: -1,
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func deniedListOffsets(body *kmsg.ListOffsetsRequest, _ *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	for _, t := range body.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			part := kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition = p.Partition
			part.ErrorCode = kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func deniedOffsetForLeaderEpoch(body *kmsg.OffsetForLeaderEpochRequest, _ *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range body.Topics {
		topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			part.Partition = p.Partition
			part.ErrorCode = kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func rejectedProduce(body *kmsg.ProduceRequest, code *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrProduceResponse()
	for _, t := range body.Topics {
		topic := kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			result := kmsg.NewProduceResponseTopicPartition()
			result.Partition, result.ErrorCode, result.BaseOffset = p.Partition, code.Code, -1
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
