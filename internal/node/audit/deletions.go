package audit

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// reportDeletion reports a client's deletion to the operator, which has events of its own for what it deletes.
//
// Repeated deletions of records are dropped, because Kafka Streams sends 2 a minute. Each kind of deletion has its own limit,
// so that those cannot displace the deletion of a topic.
func (t *Trail) reportDeletion(req *wire.Request, c *change, l line) {
	fromClient := req.Principal.Type == identity.UserType && (req.Listener == wire.External || req.Forwarded)
	// After any other error with an unknown outcome, the request has most likely reached the wrong broker.
	inDoubt := c.code == kerr.RequestTimedOut.Code || c.code == kerr.NotController.Code
	if c.deletes == "" || !fromClient || c.code != 0 && !inDoubt {
		return
	}
	if c.deletes != nodeapi.DeletedRecords {
		l.instance = strconv.FormatUint(t.deletionCount.Add(1), 10)
	}
	if t.deletions.admit(&l, subject{principal: l.principal, resourceType: string(c.deletes)}) != first {
		return
	}
	l = l.bounded()
	t.deleted(nodeapi.Deletion{Of: c.deletes, Name: l.resource, Principal: l.principal.String(), Host: l.host, InDoubt: inDoubt})
}

func (t *Trail) reportOmittedDeletions() {
	_, omitted := t.deletions.flush()
	for _, l := range omitted {
		deletion := nodeapi.Deletion{Of: nodeapi.Deleted(l.resourceType), Omitted: l.count}
		if l.principal != (wire.Principal{}) {
			deletion.Principal = l.principal.String()
		}
		t.deleted(deletion)
	}
}
