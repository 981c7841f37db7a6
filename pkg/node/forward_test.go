package node

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/vfs"
	"github.com/highwater-io/highwater/pkg/wire"
)

// forwardedRequests are requests of every forwarded kind, each about one thing, with where its answer has its code.
func forwardedRequests() map[kmsg.Request]func(kmsg.Response) int16 {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: "orders"})
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.TopicNames = []string{"orders"} // before version 6
	remove.Topics = append(remove.Topics, kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr("orders")})
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = append(grow.Topics, kmsg.CreatePartitionsRequestTopic{Topic: "orders", Count: 2})
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = append(alter.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"})
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = append(elect.Topics, kmsg.ElectLeadersRequestTopic{Topic: "orders", Partitions: []int32{0}})
	reassign, moving := reassignment("orders", 0, 1, 2), kmsg.NewPtrListPartitionReassignmentsRequest()
	update := kmsg.NewPtrUpdateFeaturesRequest()
	unregister := kmsg.NewPtrUnregisterBrokerRequest()
	describe := kmsg.NewPtrDescribeQuorumRequest()
	addVoter, removeVoter := kmsg.NewPtrAddRaftVoterRequest(), kmsg.NewPtrRemoveRaftVoterRequest()
	all := map[kmsg.Request]func(kmsg.Response) int16{
		create:     func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode },
		remove:     func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode },
		grow:       func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode },
		alter:      func(r kmsg.Response) int16 { return r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode },
		elect:      func(r kmsg.Response) int16 { return r.(*kmsg.ElectLeadersResponse).ErrorCode },
		reassign:   func(r kmsg.Response) int16 { return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode },
		moving:     func(r kmsg.Response) int16 { return r.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode },
		update:     func(r kmsg.Response) int16 { return r.(*kmsg.UpdateFeaturesResponse).ErrorCode },
		unregister: func(r kmsg.Response) int16 { return r.(*kmsg.UnregisterBrokerResponse).ErrorCode },
		describe:   func(r kmsg.Response) int16 { return r.(*kmsg.DescribeQuorumResponse).ErrorCode },

		addVoter:    func(r kmsg.Response) int16 { return r.(*kmsg.AddRaftVoterResponse).ErrorCode },
		removeVoter: func(r kmsg.Response) int16 { return r.(*kmsg.RemoveRaftVoterResponse).ErrorCode },
	}
	for req := range all {
		row, _ := wire.TableFor(wire.External).Lookup(req.Key())
		req.SetVersion(row.Max)
	}
	return all
}

func TestRefusalPutsTheCodeWhereEachKindHasIt(t *testing.T) {
	seen := map[kmsg.Key]bool{}
	for req, code := range forwardedRequests() {
		key := kmsg.Key(req.Key())
		seen[key] = true
		resp := refusal(req, kerr.ClusterAuthorizationFailed)
		if resp.Key() != req.Key() {
			t.Errorf("%s is answered by a %s", key.Name(), kmsg.NameForKey(resp.Key()))
		} else if got := code(resp); got != kerr.ClusterAuthorizationFailed.Code {
			t.Errorf("%s: code %d", key.Name(), got)
		}
		// What a controller that is not in charge answers must be told from a decision: the data node tries the next.
		other := exec.NotController(req)
		switch r := other.(type) { // these are the quorum's, which calls it otherwise
		case *kmsg.DescribeQuorumResponse:
			topic, p := kmsg.NewDescribeQuorumResponseTopic(), kmsg.NewDescribeQuorumResponseTopicPartition()
			p.ErrorCode = kerr.NotLeaderForPartition.Code
			topic.Partitions = append(topic.Partitions, p)
			r.Topics = append(r.Topics, topic)
		case *kmsg.AddRaftVoterResponse:
			r.ErrorCode = kerr.NotLeaderForPartition.Code
		case *kmsg.RemoveRaftVoterResponse:
			r.ErrorCode = kerr.NotLeaderForPartition.Code
		}
		if !isNotController(other) || isNotController(resp) {
			t.Errorf("%s: NOT_CONTROLLER is not recognised", key.Name())
		}
	}
	for key := range forwarded {
		if !seen[key] {
			t.Errorf("%s is forwarded and not looked at here", key.Name())
		}
	}
}

func TestForwardedRequestWithoutAControllerIsAnsweredInTime(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	for req, code := range forwardedRequests() {
		switch r := req.(type) {
		case *kmsg.CreateTopicsRequest:
			r.TimeoutMillis = 150
		case *kmsg.DeleteTopicsRequest:
			r.TimeoutMillis = 150
		default:
			continue
		}
		started := time.Now()
		answer := <-b.ask(t.Context(), b.forward, req)
		if got := code(answer); got != kerr.NotController.Code {
			t.Errorf("%s: code %d", kmsg.NameForKey(req.Key()), got)
		}
		if took := time.Since(started); took < 150*time.Millisecond {
			t.Errorf("%s was given up after %v", kmsg.NameForKey(req.Key()), took)
		}
	}
	// A client that went away is not waited for.
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for req := range forwardedRequests() {
		<-b.ask(gone, b.forward, req)
	}
}

// A data node repeats a request whose envelope says NOT_CONTROLLER.
func TestRequestThatAFormerControllerHasAppendedIsNotRepeated(t *testing.T) {
	l := newLoopTest(t)
	l.lead(3)
	l.ask(l.registration(0))
	router, b := &controllerRouter{controller: l.controllerLoop}, &testBroker{t: t}
	forward := func() chan kmsg.Response {
		body := kmsg.NewPtrUnregisterBrokerRequest()
		envelope := wire.NewEnvelope(wire.Header{Key: body.Key()}, body, wire.Anonymous, nil)
		return b.ask(t.Context(), func(r *wire.Request) { router.envelope(r, envelope) }, envelope)
	}
	appended, refused := forward(), forward() // the second finds no such broker, and writes nothing
	l.mustWait(appended)
	l.leadership(raft.Leadership{Leader: 1001, Epoch: 4})

	outer, inner := (<-appended).(*kmsg.EnvelopeResponse), kmsg.NewPtrUnregisterBrokerResponse()
	if _, err := wire.ParseResponse(outer.ResponseData, inner); err != nil || outer.ErrorCode != 0 || inner.ErrorCode != kerr.NotController.Code {
		t.Errorf("appended: the envelope says %d, the answer in it %d, %v", outer.ErrorCode, inner.ErrorCode, err)
	}
	for what, answers := range map[string]chan kmsg.Response{"without records": refused, "too late": forward()} {
		if code := (<-answers).(*kmsg.EnvelopeResponse).ErrorCode; code != kerr.NotController.Code {
			t.Errorf("%s: the envelope says %d", what, code)
		}
	}
}
