package kafkaapi

import (
	"time"

	"github.com/highwater-io/highwater/pkg/node/internal/quota"
	"github.com/highwater-io/highwater/pkg/wire"
)

func (b *Broker) quotaOf(req *wire.Request, kind quota.Kind) (quota.Limit, bool) {
	clientID := ""
	if req.ClientID != nil {
		clientID = *req.ClientID
	}
	return b.quotas.Lookup(kind, req.Principal.Name, clientID)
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
func (b *Broker) throttleProduce(req *wire.Request) (millis int32) {
	limit, ok := b.quotaOf(req, quota.Produce)
	if !ok {
		return 0
	}
	return throttle(req, b.quotas.Charge(limit, req.SizeBytes()))
}

// throttleFetch counts the records that a consumer's fetch has found against its quota, or sets op.withheld if they exceed it.
func (op *fetchOp) throttleFetch() (millis int32) {
	b := op.reader.broker
	limit, ok := b.quotaOf(op.req, quota.Fetch)
	if !ok || op.req.Context().Err() != nil {
		return 0
	}
	var bytes int64
	for i := range op.looked {
		bytes += int64(op.looked[i].bytes)
	}
	if bytes == 0 {
		return 0
	}
	d, admitted := b.quotas.Admit(limit, bytes)
	op.withheld = !admitted
	return throttle(op.req, d)
}
