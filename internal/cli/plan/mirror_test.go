package plan

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

func TestPlanShowsTheSelectorsThatARecreatedMirrorHolds(t *testing.T) {
	m := &hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "dr"}}
	m.Spec.ReplicaSetRef.Name = "logs"
	kube := fake.NewClientBuilder().WithObjects(&corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "data-logs-0", Labels: map[string]string{specs.LabelReplicaSet: "logs"},
		Annotations: map[string]string{omission.AnnotationMirrors: `[{"mirror":"dr","settings":"{\"topicsExclude\":[\"pii\"]}"}]`},
	}}).Build()
	m, err := withInheritedSelectors(t.Context(), kube, m)
	if err != nil {
		t.Fatal(err)
	}
	blockers := forecast.OfMirror(m, true, mirrorplan.Observed{}, time.Time{}).Blockers
	if len(blockers) == 0 || blockers[0].Reason != hwv1alpha1.ReasonOmissionHeld {
		t.Errorf("the blockers are %v", blockers)
	}
}
