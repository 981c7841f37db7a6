package kafkaapi

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// routine lists the APIs that change something and are not audited, or that only read despite their names.
var routine = []kmsg.Key{
	// Reads.
	kmsg.Fetch, kmsg.OffsetForLeaderEpoch, kmsg.FindCoordinator, kmsg.OffsetFetch, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe,
	kmsg.Metadata, // It creates a topic with a forwarded CreateTopics.
	// The work of producers and consumers.
	kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
	kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat,
	kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareAcknowledge,
}

func TestEveryRouteIsAuditedOrRoutine(t *testing.T) {
	for _, entry := range new(Router).table() {
		name := entry.key.Name()
		reads := strings.HasPrefix(name, "Describe") || strings.HasPrefix(name, "List")
		betweenNodes := !slices.Contains(entry.listeners(), wire.External) && entry.forwarded == nil &&
			entry.rule.cluster == wire.OpClusterAction && entry.rule.alternative == 0
		if exempt := reads || betweenNodes || slices.Contains(routine, entry.key); exempt == (entry.audit != nil) {
			t.Errorf("%s: exempt is %t; set the route's audit exactly if the API changes something", name, exempt)
		}
	}
}

// auditedRequest is sampleRequest, with an entry for the APIs whose samples change nothing.
func auditedRequest(key routeKey) kmsg.Request {
	body := sampleRequest(key)
	switch r := body.(type) {
	case *kmsg.OffsetCommitRequest:
		r.Generation = -1
	case *kmsg.UpdateFeaturesRequest:
		r.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "unknown"}}
	case *kmsg.ElectLeadersRequest:
		r.Topics[0].Topic = "unknown"
	}
	return body
}

// immediateQuorum accepts every change of the voters.
type immediateQuorum struct{ Quorum }

func (immediateQuorum) HandleRaft(request kmsg.Request, reply func(kmsg.Response), _ func(error)) {
	reply(request.ResponseKind())
}

func TestEveryAuditedRouteWritesOneLine(t *testing.T) {
	b := newGroupsTest(t)
	for key, entry := range b.API.(*Router).routes {
		if entry.audit == nil || key.listener == wire.Internal {
			continue
		}
		var log strings.Builder
		trail := audit.New(slog.New(slog.NewTextHandler(&log, nil)), func(nodeapi.Deletion) {})
		send := func(principal wire.Principal, body kmsg.Request, want string) {
			log.Reset()
			backends := Backends{Broker: b.Broker, Controller: newTestController(t), Quorum: immediateQuorum{}, Trail: trail}
			roundTrip(t, backends, key.listener, principal, body)
			if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, want+" api="+key.key.Name()+" ") {
				t.Errorf("%s from %s: logged %q", key, principal, got)
			}
		}
		body := auditedRequest(key)
		if key.listener == wire.External {
			send(alice, body, "principal=User:alice")
			continue
		}
		envelope := wire.NewEnvelope(wire.Header{Key: body.Key(), Version: body.GetVersion()}, body, alice, nil)
		send(wire.Principal{Type: "Node", Name: "1"}, envelope, "principal=User:alice host=127.0.0.1")
		send(wire.Principal{Type: "Operator", Name: "operator"}, body, "principal=Operator:operator")
	}
}

// resignedController responds with NOT_CONTROLLER, and closes returned when its loop could continue.
type resignedController struct {
	*testController
	inDoubt  bool
	returned chan struct{}
}

func (c resignedController) HandleController(_ context.Context, request kmsg.Request, send exec.Send) {
	send(exec.NotController(request), c.inDoubt)
	close(c.returned)
}

// stalledLog accepts no line before open is closed.
type stalledLog struct {
	io.Writer
	open <-chan struct{}
}

func (l stalledLog) Write(line []byte) (int, error) {
	<-l.open
	return l.Writer.Write(line)
}

func TestOnlyAChangeInDoubtIsUnknownAndTheControllerDoesNotWaitForTheLog(t *testing.T) {
	for _, inDoubt := range []bool{false, true} {
		var log strings.Builder
		controller := resignedController{newTestController(t), inDoubt, make(chan struct{})}
		trail := audit.New(slog.New(slog.NewTextHandler(stalledLog{&log, controller.returned}, nil)), func(nodeapi.Deletion) {})
		roundTrip(t, Backends{Controller: controller, Quorum: immediateQuorum{}, Trail: trail}, wire.Controller,
			wire.Principal{Type: "Operator", Name: "operator"}, sampleRequest(routeKey{wire.Controller, kmsg.DeleteTopics}))
		if got := log.String(); strings.Contains(got, "outcome=unknown") != inDoubt || !inDoubt && got != "" {
			t.Errorf("in doubt %t: logged %q", inDoubt, got)
		}
	}
}
