package kafkaapi

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
)

// controllerHandler responds through send rather than the request, so that it can also serve a request in an Envelope.
type controllerHandler func(req *wire.Request, send exec.Send)

// direct adapts a controllerHandler to requests that were not forwarded.
func direct(handle controllerHandler) func(*wire.Request) {
	return func(req *wire.Request) {
		handle(req, func(resp kmsg.Response, _ bool) { req.Reply(resp) })
	}
}

// audited records the changes of a request before it responds, unless this voter has left them to the leader.
// api may be nil.
func (r *Router) audited(api *audit.API, handle controllerHandler) controllerHandler {
	if api == nil {
		return handle
	}
	return func(req *wire.Request, send exec.Send) {
		// The quorum does not report whether a leader that resigns has written a change of the voters.
		votersInDoubt := (api == audit.AddRaftVoter || api == audit.RemoveRaftVoter) && r.backends.Controller.ControllerActive()
		handle(req, func(resp kmsg.Response, inDoubt bool) {
			r.backends.Trail.Queue(func() {
				if inDoubt || votersInDoubt || !isNotController(resp) {
					r.backends.Trail.Record(req, api, resp)
				}
				send(resp, inDoubt)
			})
		})
	}
}

func (r *Router) raft(req *wire.Request, send exec.Send) {
	r.backends.Quorum.HandleRaft(req.Body, func(resp kmsg.Response) { send(resp, false) }, req.Fail)
}

func (r *Router) decide(req *wire.Request, send exec.Send) {
	r.backends.Controller.HandleController(req.Context(), withTenantLimits(req), send)
}

func (r *Router) describeQuorum(req *wire.Request, send exec.Send) {
	send(r.backends.Quorum.DescribeQuorum(req.Body.(*kmsg.DescribeQuorumRequest)), false)
}

// describeControllers handles DescribeCluster on a voter (KIP-919).
func (r *Router) describeControllers(req *wire.Request) {
	const brokerEndpoints, controllerEndpoints = 1, 2
	resp := kmsg.NewPtrDescribeClusterResponse()
	if body := req.Body.(*kmsg.DescribeClusterRequest); body.Version >= 1 && body.EndpointType == brokerEndpoints {
		resp.ErrorCode = kerr.MismatchedEndpointType.Code
		resp.ErrorMessage = kmsg.StringPtr("this is a controller listener; connect to a broker to describe brokers")
		req.Reply(resp)
		return
	}
	resp.ClusterID, resp.EndpointType = r.backends.ClusterID.String(), controllerEndpoints
	resp.ControllerID = int32(r.backends.Quorum.Leader())
	for _, v := range r.backends.Quorum.Voters() {
		if len(v.Endpoints) > 0 {
			voter := kmsg.NewDescribeClusterResponseBroker()
			voter.NodeID, voter.Host, voter.Port = int32(v.Key.ID), v.Endpoints[0].Host, int32(v.Endpoints[0].Port)
			resp.Brokers = append(resp.Brokers, voter)
		}
	}
	req.Reply(resp)
}

// rejectDescribeConfigs handles DescribeConfigs on a voter.
func rejectDescribeConfigs(req *wire.Request) {
	req.Reply(rejectedConfigs(req.Body.(*kmsg.DescribeConfigsRequest), kerr.InvalidRequest, "this is a controller listener; connect to a broker to describe configs"))
}

// envelope handles a request that a broker forwarded (KIP-590). The router has authorized the broker; the embedded
// request is authorized for the client's principal and address, by the same rule as a direct request.
func (r *Router) envelope(req *wire.Request) {
	header, body, principal, err := wire.OpenEnvelope(req.Body.(*kmsg.EnvelopeRequest), wire.TableFor(wire.Controller))
	client, addressErr := wire.EnvelopeClientAddr(req.Body.(*kmsg.EnvelopeRequest))
	inner := r.routes[routeKey{wire.Controller, kmsg.Key(header.Key)}]
	switch {
	case errors.Is(err, wire.ErrUnsupportedVersion):
		req.Reply(&kmsg.EnvelopeResponse{ErrorCode: kerr.UnsupportedVersion.Code})
		return
	case err != nil, addressErr != nil, inner.forwarded == nil, reserved.Altered(body):
		req.Reply(&kmsg.EnvelopeResponse{ErrorCode: kerr.InvalidRequest.Code})
		return
	case (req.AuthorizationEnabled() || kmsg.Key(header.Key) == kmsg.DeleteTopics) && !r.backends.Controller.ControllerActive():
		// Any other voter may be missing ACLs or retain marks, even if it becomes active before it would decide this request.
		req.Reply(&kmsg.EnvelopeResponse{ErrorCode: kerr.NotController.Code})
		return
	}
	embedded := wire.NewRequest(req.Context(), header, body, principal, r.backends.Authorizer, func(raw []byte, err error) {
		resp := &kmsg.EnvelopeResponse{ResponseData: raw}
		if err != nil {
			resp.ErrorCode = kerr.UnknownServerError.Code
		}
		req.Reply(resp)
	})
	embedded.Listener, embedded.RemoteAddr, embedded.Received, embedded.Forwarded = req.Listener, client, req.Received, true
	embedded.Groups = wire.EnvelopeGroups(req.Body.(*kmsg.EnvelopeRequest))
	if !inner.rule.admit(embedded, inner.reject) {
		return
	}
	if setsMirrorLink(body) {
		r.backends.Trail.Watch(embedded, inner.audit)
		embedded.Reply(withErrorMessage(errorResponse(body, kerr.InvalidConfig), mirrorlink.ConfigName+" is set only by the operator; create a Mirror"))
		return
	}
	// NOT_CONTROLLER on the envelope makes the broker retry at the new leader. A request that may have taken effect must not
	// be retried: a repeated CreateTopics would report that its own topic already exists.
	r.audited(inner.audit, inner.forwarded)(embedded, func(resp kmsg.Response, inDoubt bool) {
		if !inDoubt && isNotController(resp) {
			req.Reply(&kmsg.EnvelopeResponse{ErrorCode: kerr.NotController.Code})
			return
		}
		embedded.Reply(resp)
	})
}
