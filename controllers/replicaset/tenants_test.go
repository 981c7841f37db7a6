package replicaset

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/resolved"
)

// namespaceWith finds every namespace, with one UID.
type namespaceWith struct {
	client.Reader
	uid types.UID
}

func (n namespaceWith) Get(_ context.Context, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	object.SetUID(n.uid)
	return nil
}

func TestAChangeOfTheSpecReadsTheTenantsNamespacesAgain(t *testing.T) {
	var all histories
	rs := &resolved.ReplicaSet{}
	for _, step := range []struct {
		generation int64
		live, want types.UID
	}{{1, "old", "old"}, {1, "new", "old"}, {2, "new", "new"}} {
		rs.Generation = step.generation
		if got, err := all.of(rs).namespaces.get(t.Context(), namespaceWith{uid: step.live}, "shop"); got != step.want || err != nil {
			t.Errorf("%+v: got %q, %v", step, got, err)
		}
	}
}
