package brokerconfigs

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// RecordMarks sends the next changes of the marks. The metadata that results triggers another reconciliation.
func RecordMarks(ctx context.Context, notes *findings.Log, snap observed.Snapshot) {
	if !snap.Confirmed() {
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
		if _, rejected := errors.AsType[*cluster.RefusedError](err); !rejected { // An Apache Kafka controller always rejects them.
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
