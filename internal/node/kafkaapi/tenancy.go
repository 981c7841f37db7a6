package kafkaapi

import (
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
)

// tenancy decides whether a request may use a whole memory pool, or only its principal's share.
type tenancy struct{ multiTenant bool }

func (t tenancy) limitsToShare(req *wire.Request) bool {
	return t.multiTenant && req.Listener == wire.External
}

// decompressionJob returns the decompression budget of a request.
func (t tenancy) decompressionJob(replicas Replicas, req *wire.Request) *compression.Job {
	job := replicas.DecompressionJob(req.Context())
	if t.limitsToShare(req) {
		job.LimitToShareOf(req.Principal.Name)
	}
	return job
}
