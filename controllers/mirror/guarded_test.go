package mirror

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

func claimOfLogs(name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: name, Labels: map[string]string{specs.LabelReplicaSet: "logs"},
	}}
}

func TestRecreatedMirrorHoldsTheExcludeOfItsPredecessor(t *testing.T) {
	type patterns = []hwv1alpha1.NamePattern
	first := claimOfLogs("data-logs-0")
	api, set := fake.NewClientBuilder().WithObjects(first, claimOfLogs("data-logs-1")).Build(), &resolved.ReplicaSet{}
	set.Namespace, set.Name, set.UID = "shop", "logs", "uid"
	r := &Reconciler{Client: api, Live: api}
	var topics int32
	// recreate reconciles a new Mirror before its ReplicaSet exists and afterwards, and then its deletion.
	recreate := func(name string, exclude, want patterns) {
		t.Helper()
		s := &subject{Mirror: &hwv1alpha1.Mirror{}}
		s.Name, s.Spec.Topics.Exclude, s.Status.Topics = name, exclude, topics
		s.awaitReplicaSet()
		s.Status.Guarded = s.guarded
		for _, subjects := range [][]*subject{{s}, nil} {
			if _, err := r.guard(t.Context(), set, subjects); err != nil {
				t.Fatal(err)
			}
		}
		if held := exclude == nil && want != nil; !slices.Equal(s.Spec.Topics.Exclude, want) || (len(s.held) > 0) != held {
			t.Fatalf("Mirror %s excludes %v and holds %v, want %v", name, s.Spec.Topics.Exclude, s.held, want)
		}
	}
	pii := patterns{"pii"}
	recreate("dr", pii, pii)
	recreate("dr", nil, nil)
	topics = 1
	recreate("dr", pii, pii)
	recreate("other", nil, nil)
	topics = 0
	// The ReplicaSet is recreated, and 1 of its volumes is replaced.
	set.UID = "next"
	if err := errors.Join(api.Delete(t.Context(), first), api.Create(t.Context(), claimOfLogs(first.Name))); err != nil {
		t.Fatal(err)
	}
	recreate("dr", nil, pii)
	recreate("dr", nil, pii)
	topics = 1
	recreate("dr", patterns{}, nil)
	recreate("dr", nil, nil)

	for i := range 2*hwv1alpha1.MaxMirrors + 1 {
		recreate(fmt.Sprint("m", i), pii, pii)
	}
	recreate("m0", nil, nil)
	recreate("m1", nil, pii)
}

func TestSelectorsAreRecordedBeforeTheFirstTopicExists(t *testing.T) {
	api, set := fake.NewClientBuilder().WithObjects(claimOfLogs("data-logs-0")).Build(), &resolved.ReplicaSet{}
	set.Namespace, set.Name = "shop", "logs"
	r := &Reconciler{Client: api, Live: api}
	first, second := &subject{Mirror: &hwv1alpha1.Mirror{}}, &subject{Mirror: &hwv1alpha1.Mirror{}}
	first.Name, second.Name, first.Spec.Topics.Exclude = "dr", "dr", []hwv1alpha1.NamePattern{"pii"}
	records, err := r.guard(t.Context(), set, []*subject{first})
	if err != nil {
		t.Fatal(err)
	}
	first.topics = []mirrorplan.Topic{{Name: "orders", Create: true, Next: &mirrorlink.Link{State: mirrorlink.Seeding}}}
	if err := r.record(t.Context(), records); err != nil {
		t.Fatal(err)
	}
	if _, err := r.guard(t.Context(), set, []*subject{second}); err != nil || !slices.Equal(second.Spec.Topics.Exclude, first.Spec.Topics.Exclude) {
		t.Errorf("the recreated Mirror excludes %v: %v", second.Spec.Topics.Exclude, err)
	}
}
