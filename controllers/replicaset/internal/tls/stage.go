package tls

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// State is the result of ChooseStage and Reconcile. It is zero if the reconciliation ended before ChooseStage.
type State struct {
	// Stage is that of new pods. It is at most one step from that of any existing pod, so that all can communicate.
	Stage hwv1alpha1.TLSStage
	// Certificates is nil if they are not in use or were not examined.
	Certificates *certificates.Report
	// store has the operator's certificate.
	store *mtls.Store
}

// ChooseStage returns the State with the stage of new pods, and without certificates.
func ChooseStage(ctx context.Context, live client.Reader, snap observed.Snapshot) (State, error) {
	existing := StagesOf(snap.Pods)
	plaintext := !slices.ContainsFunc(existing, func(s hwv1alpha1.TLSStage) bool { return s != hwv1alpha1.TLSOff })
	if plaintext && specs.AwaitsTLS(snap.RS) {
		return State{Stage: hwv1alpha1.TLSOff}, nil
	}
	stage := specs.NextStage(existing)
	if stage != StoredStage(snap.RS.Status.TLS) { // The cache may lack a pod that was just created.
		pods, err := observed.ListPods(ctx, live, snap.RS)
		if err != nil {
			return State{}, err
		}
		stage = specs.NextStage(StagesOf(pods))
	}
	return State{Stage: stage}, nil
}

// StoredStage returns the stage in status.tls, which is absent without TLS.
func StoredStage(status *hwv1alpha1.TLSStatus) hwv1alpha1.TLSStage {
	if status == nil {
		return hwv1alpha1.TLSOff
	}
	return status.Stage
}

// StagesOf includes terminating pods, which still communicate.
func StagesOf(pods map[int32]*corev1.Pod) (stages []hwv1alpha1.TLSStage) {
	for _, pod := range pods {
		stages = append(stages, specs.StageOf(pod))
	}
	return stages
}

// DialStore returns the certificates for the operator's connections, or nil for plaintext. The operator dials as a new
// pod does, which every existing pod accepts.
func (t State) DialStore() *mtls.Store {
	if t.Stage == hwv1alpha1.TLSPrefer || t.Stage == hwv1alpha1.TLSRequire {
		return t.store
	}
	return nil
}

// Status returns the value for status.tls, given the stored one.
func (t State) Status(stored *hwv1alpha1.TLSStatus) *hwv1alpha1.TLSStatus {
	switch {
	case t.Stage == "":
		return stored
	case t.Stage == hwv1alpha1.TLSOff:
		return nil
	case t.Certificates == nil:
		return &hwv1alpha1.TLSStatus{Stage: t.Stage}
	}
	return &hwv1alpha1.TLSStatus{Stage: t.Stage, Certificates: t.Certificates.Statuses()}
}
