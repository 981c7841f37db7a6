package mirror

import (
	"fmt"
	"slices"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestRecreatedMirrorHoldsTheExcludeOfItsPredecessor(t *testing.T) {
	type patterns = []hwv1alpha1.NamePattern
	api, set := fake.NewClientBuilder().Build(), &hwv1alpha1.ReplicaSet{}
	set.Namespace, set.Name, set.UID = "shop", "logs", "uid"
	r := &Reconciler{Client: api, Live: api}
	var topics int32
	// recreate reconciles a new Mirror, and then its deletion.
	recreate := func(name string, exclude, want patterns) {
		t.Helper()
		s := &subject{Mirror: &hwv1alpha1.Mirror{}}
		s.Name, s.Spec.Topics.Exclude, s.Status.Topics = name, exclude, topics
		for _, subjects := range [][]*subject{{s}, nil} {
			if err := r.guard(t.Context(), set, subjects); err != nil {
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
	recreate("dr", nil, pii)
	recreate("dr", nil, pii)
	topics = 1
	recreate("dr", patterns{}, nil)
	recreate("dr", nil, nil)

	for i := range maxGuardRecords + 1 {
		recreate(fmt.Sprint("m", i), pii, pii)
	}
	recreate("m0", nil, nil)
	recreate("m1", nil, pii)
}
