package kafkaapi

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

func lookupQuota(quotas *quota.Limiter, req *wire.Request, kind quota.Kind) (quota.Limit, bool) {
	clientID := ""
	if req.ClientID != nil {
		clientID = *req.ClientID
	}
	return quotas.Lookup(kind, req.Principal.Name, clientID)
}

// throttle mutes a connection and returns the throttle time for its response (KIP-219). Muting also slows the clients that do
// not wait by themselves: those with acks=0 or an old request version.
func throttle(req *wire.Request, d time.Duration) (millis int32) {
	if d > 0 {
		req.Mute(d)
	}
	return int32(d.Milliseconds())
}

// throttleProduce counts a Produce request against its quota, whether or not its records are accepted. It does so before the
// connection's next request is read, because the response to this one may wait for followers.
func throttleProduce(quotas *quota.Limiter, req *wire.Request) (millis int32) {
	limit, ok := lookupQuota(quotas, req, quota.Produce)
	if !ok || req.Listener == wire.Internal { // dead letters
		return 0
	}
	return throttle(req, quotas.Charge(limit, req.SizeBytes()))
}

// throttleFetch counts the records that a consumer's fetch has found against its quota, or sets op.withheld if they exceed it.
func (op *fetchOp) throttleFetch() (millis int32) {
	quotas := op.reader.handler.quotas
	limit, ok := lookupQuota(quotas, op.req, quota.Fetch)
	if !ok || op.req.Context().Err() != nil {
		return 0
	}
	var bytes int64
	for i := range op.results {
		bytes += int64(op.results[i].bytes)
	}
	if bytes == 0 {
		return 0
	}
	d, admitted := quotas.Admit(limit, bytes)
	op.withheld = !admitted
	return throttle(op.req, d)
}

// requestQuota returns the request_percentage that applies to a request. As in Kafka, Produce with acks=0 is exempt.
func (r *Router) requestQuota(req *wire.Request) (quota.Limit, bool) {
	limit, ok := lookupQuota(r.quotas, req, quota.Request)
	if !ok || req.Listener != wire.External {
		return quota.Limit{}, false
	}
	produce, isProduce := req.Body.(*kmsg.ProduceRequest)
	return limit, !isProduce || produce.Acks != 0
}

// deferredMeter returns a function that does a request's work outside its handler, under its request_percentage.
func deferredMeter(quotas *quota.Limiter, req *wire.Request) func(work func()) {
	if limit, ok := lookupQuota(quotas, req, quota.Request); ok {
		return func(work func()) { quotas.MeasureDeferred(limit, work) }
	}
	return func(work func()) { work() }
}

// The first versions whose clients expect THROTTLING_QUOTA_EXCEEDED.
const (
	strictCreateTopics     = 6
	strictCreatePartitions = 3
	strictDeleteTopics     = 5
)

// decideMutation is decide under the client's controller_mutation_rate. Only brokers forward the requests of clients:
// the operator and the nodes send their own directly.
func (r *Router) decideMutation(req *wire.Request, send exec.Send) {
	var strict, free bool
	switch body := req.Body.(type) {
	case *kmsg.CreateTopicsRequest:
		strict, free = body.Version >= strictCreateTopics, body.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		strict, free = body.Version >= strictCreatePartitions, body.ValidateOnly
	case *kmsg.DeleteTopicsRequest:
		strict = body.Version >= strictDeleteTopics
	}
	limit, ok := lookupQuota(r.quotas, req, quota.Mutation)
	if !ok || free || !req.Forwarded || req.Principal.Type != identity.UserType {
		r.decide(req, send)
		return
	}
	meter := r.quotas.Mutations(limit, strict)
	metered := &access.Metered{Request: withTenantLimits(req), Meter: meter}
	r.backends.Controller.HandleController(req.Context(), metered, func(resp kmsg.Response, inDoubt bool) {
		req.ThrottleMillis = int32(meter.Throttle().Milliseconds())
		send(resp, inDoubt)
	})
}

// muteAsReported applies the throttle time of the controller's response to the client's connection.
func muteAsReported(req *wire.Request, resp kmsg.Response) {
	if throttled, ok := resp.(kmsg.ThrottleResponse); ok {
		millis, _ := throttled.Throttle()
		throttle(req, time.Duration(millis)*time.Millisecond)
	}
}
