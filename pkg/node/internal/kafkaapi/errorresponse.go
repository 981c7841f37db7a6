package kafkaapi

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/node/exec"
)

// errorResponse returns a response that rejects a whole request with one error code.
func errorResponse(body kmsg.Request, code *kerr.Error) kmsg.Response {
	switch body := body.(type) {
	case *kmsg.DescribeConfigsRequest:
		return rejectedConfigs(body, code, code.Description)
	case *kmsg.AlterReplicaLogDirsRequest:
		return replicaLogDirsResponse(body, func(string, string, int32) *kerr.Error { return code })
	case *kmsg.FetchRequest:
		return rejectedFetch(body, code)
	case *kmsg.ElectLeadersRequest:
		return rejectedElections(body, code)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return rejectedReassignments(body, code)
	case *kmsg.AddPartitionsToTxnRequest:
		return &kmsg.AddPartitionsToTxnResponse{ErrorCode: code.Code}
	case *kmsg.WriteTxnMarkersRequest:
		resp, _ := markersResponse(body, code.Code)
		return resp
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{ErrorCode: code.Code, ProducerID: -1, ProducerEpoch: -1}
	}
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
		for i := range v.NumField() {
			if entries := v.Field(i); entries.Kind() == reflect.Slice && entries.Type().Elem().Kind() == reflect.Struct {
				for j := range entries.Len() {
					set(entries.Index(j))
				}
			}
		}
	}
	set(reflect.ValueOf(resp).Elem())
	return resp
}

// errorCodes returns pointers to the error codes of a response.
func errorCodes(resp kmsg.Response) []*int16 {
	var codes []*int16
	switch a := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		for i := range a.Topics {
			codes = append(codes, &a.Topics[i].ErrorCode)
		}
	case *kmsg.DeleteTopicsResponse:
		for i := range a.Topics {
			codes = append(codes, &a.Topics[i].ErrorCode)
		}
	case *kmsg.CreatePartitionsResponse:
		for i := range a.Topics {
			codes = append(codes, &a.Topics[i].ErrorCode)
		}
	case *kmsg.AlterConfigsResponse:
		for i := range a.Resources {
			codes = append(codes, &a.Resources[i].ErrorCode)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for i := range a.Resources {
			codes = append(codes, &a.Resources[i].ErrorCode)
		}
	case *kmsg.AlterClientQuotasResponse:
		for i := range a.Entries {
			codes = append(codes, &a.Entries[i].ErrorCode)
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		for i := range a.Results {
			codes = append(codes, &a.Results[i].ErrorCode)
		}
	case *kmsg.CreateACLsResponse:
		for i := range a.Results {
			codes = append(codes, &a.Results[i].ErrorCode)
		}
	case *kmsg.DeleteACLsResponse:
		for i := range a.Results {
			codes = append(codes, &a.Results[i].ErrorCode)
		}
	default: // kmsg has no accessor for the top-level error code
		if field := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode"); field.IsValid() {
			codes = append(codes, field.Addr().Interface().(*int16))
		}
	}
	return codes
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
