//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/mtls"
)

// tlsFacts is what a reconciliation found out about mutual TLS.
type tlsFacts struct {
	// stage is that of new pods. It is empty if the reconciliation ended before it was chosen.
	stage hwv1alpha1.TLSStage
	// inUse means that new or existing pods need certificates.
	inUse bool
	// certificates is nil if they are not in use or were not examined.
	certificates *certificates.Report
	// store has the operator's certificate.
	store *mtls.Store
}

// chooseStage sets the stage of new pods. It also puts it into f.rs.Status, from which specs builds pods, until the
// caller calls restore.
func (r *Reconciler) chooseStage(ctx context.Context, f *facts) (restore func(), err error) {
	stored, existing := f.rs.Status.TLS, stagesOf(f.found.pods)
	stage := specs.NextStage(f.rs, existing)
	if stage != storedStage(stored) { // The cache may lack a pod that was just created.
		pods, err := listPods(ctx, r.Live, f.rs)
		if err != nil {
			return nil, err
		}
		existing = stagesOf(pods)
		stage = specs.NextStage(f.rs, existing)
	}
	f.tls.stage = stage
	f.tls.inUse = slices.ContainsFunc(append(existing, stage), func(s hwv1alpha1.TLSStage) bool { return s != hwv1alpha1.TLSOff })
	f.rs.Status.TLS = &hwv1alpha1.TLSStatus{Stage: stage}
	return func() { f.rs.Status.TLS = stored }, nil
}

func storedStage(status *hwv1alpha1.TLSStatus) hwv1alpha1.TLSStage {
	if status == nil {
		return hwv1alpha1.TLSOff
	}
	return status.Stage
}

// stagesOf includes terminating pods, which still communicate.
func stagesOf(pods map[int32]*corev1.Pod) (stages []hwv1alpha1.TLSStage) {
	for _, pod := range pods {
		stages = append(stages, specs.StageOf(pod))
	}
	return stages
}

// dialStore returns the certificates for the operator's connections, or nil for plaintext. The operator dials as a new
// pod does, which every existing pod accepts.
func (t tlsFacts) dialStore() *mtls.Store {
	if t.stage == hwv1alpha1.TLSPrefer || t.stage == hwv1alpha1.TLSRequire {
		return t.store
	}
	return nil
}

// stageEvents announces each step of a running cluster's migration.
func stageEvents(f facts, next *hwv1alpha1.ReplicaSetStatus) []report.Event {
	from, to := storedStage(f.rs.Status.TLS), storedStage(next.TLS)
	if from == to || f.rs.Status.Quorum == nil {
		return nil
	}
	return []report.Event{{
		Reason: hwv1alpha1.EventTLSStageChanged, Key: fmt.Sprint(f.rs.Generation, to),
		Message: fmt.Sprintf("new pods start in the TLS stage %s instead of %s", to, from),
	}}
}

func tlsStatus(f facts) *hwv1alpha1.TLSStatus {
	switch {
	case f.tls.stage == "":
		return f.rs.Status.TLS
	case !f.tls.inUse:
		return nil
	case f.tls.certificates == nil:
		return &hwv1alpha1.TLSStatus{Stage: f.tls.stage}
	}
	return &hwv1alpha1.TLSStatus{Stage: f.tls.stage, Certificates: f.tls.certificates.Statuses()}
}
