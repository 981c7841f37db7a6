package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// withTenantLimits returns the body of a request for the controller. The limits of a prefix apply to every client that
// cannot alter the cluster, which no tenant's User can. The operator and the nodes send their requests directly.
func withTenantLimits(req *wire.Request) kmsg.Request {
	switch req.Body.(type) {
	case *kmsg.CreateTopicsRequest, *kmsg.CreatePartitionsRequest, *kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest:
		if req.Forwarded && !req.Permits(wire.OpAlter, wire.ClusterResource) {
			return &tenantlimit.Request{Request: req.Body}
		}
	}
	return req.Body
}
