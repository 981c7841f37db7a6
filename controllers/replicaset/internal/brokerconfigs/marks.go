package brokerconfigs

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// rejectionDelay is how long a controller that has rejected the marks is left alone, unless another is elected.
const rejectionDelay = time.Minute

// MarkMemory has the last rejection, which is expected of release 0.4.0. The zero value is ready for use.
type MarkMemory struct {
	rejectedAt time.Time
	epoch      ident.Epoch
}

// RecordMarks sends the next changes of the marks. The metadata that results triggers another reconciliation.
func RecordMarks(ctx context.Context, notes *findings.Log, memory *MarkMemory, snap observed.Snapshot) {
	if !snap.Confirmed() || memory.epoch == snap.State.Epoch && snap.Now.Sub(memory.rejectedAt) < rejectionDelay {
		return
	}
	send := func(request *kmsg.IncrementalAlterConfigsRequest) {
		if request == nil {
			return
		}
		err := snap.Admin.AlterMarks(ctx, request)
		if err == nil {
			return
		}
		log.FromContext(ctx).V(1).Info("failed to record marks", "resource", request.Resources[0].ResourceName, "error", err.Error())
		if _, rejected := errors.AsType[*cluster.RefusedError](err); rejected {
			*memory = MarkMemory{snap.Now, snap.State.Epoch}
		} else {
			notes.RecheckAfter(findings.ActivePoll)
		}
	}
	if !apiview.AwaitsImport(snap.RS, snap.State.Image) {
		send(tenantlimit.Update(snap.State.Image, tenancy.Limits(snap.RS)))
	}
	if snap.Managed != nil {
		send(marks.RetainRequest(snap.State.Image, snap.Managed.Retained))
	}
}
