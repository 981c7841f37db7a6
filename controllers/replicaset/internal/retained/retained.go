// Package retained records in the metadata which topics have an object with the deletion policy Retain, so that the
// cluster rejects a client's request to delete them. It compares all marks with all objects, so a mark also goes if its
// object went while the cluster or the operator was down.
package retained

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/internal/kafka/retainmark"
	"github.com/highwater-io/highwater/pkg/ident"
)

// rejectionDelay is how long a controller that has rejected the marks is left alone, unless another is elected.
const rejectionDelay = time.Minute

// Memory has the last rejection, which is expected of releases up to 0.4.0. The zero value is ready for use.
type Memory struct {
	rejectedAt time.Time
	epoch      ident.Epoch
}

// Record sends the next changes of the marks. The metadata that results triggers another reconciliation.
func Record(ctx context.Context, notes *findings.Log, memory *Memory, snap observed.Snapshot) {
	admin, supported := snap.Admin.(cluster.RetainMarks)
	if !supported || !snap.Confirmed() || snap.Managed == nil {
		return
	}
	request := retainmark.Request(snap.State.Image, snap.Managed.Retained)
	if request == nil || memory.epoch == snap.State.Epoch && snap.Now.Sub(memory.rejectedAt) < rejectionDelay {
		return
	}
	err := admin.AlterRetainMarks(ctx, request)
	if err == nil {
		return
	}
	log.FromContext(ctx).V(1).Info("failed to record the retained topics", "error", err.Error())
	if _, rejected := errors.AsType[*cluster.RefusedError](err); rejected {
		*memory = Memory{snap.Now, snap.State.Epoch}
	} else {
		notes.RecheckAfter(findings.ActivePoll)
	}
}
