package charthook

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/testenv"
)

var api client.WithWatch

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(testenv.Run(m, func(config *rest.Config) {
		scheme := runtime.NewScheme()
		err := hwv1alpha1.AddToScheme(scheme)
		if err == nil {
			api, err = client.NewWithWatch(config, client.Options{Scheme: scheme})
		}
		if err != nil {
			panic(err)
		}
	}))
}

func manifest(name, fields string) []byte {
	return fmt.Appendf(nil, `{"apiVersion": "replication.highwater.dev/v1alpha1", "kind": "ReplicaSet",
		"metadata": {"namespace": "default", "name": %q}, "spec": {"quorum": {"voters": 1}, "storage": {"size": "1Gi"}, %s}}`, name, fields)
}

func replicaSet(t *testing.T, name string) *hwv1alpha1.ReplicaSet {
	set := &hwv1alpha1.ReplicaSet{}
	NewWithT(t).Expect(api.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, set)).To(Succeed())
	return set
}

func TestApplyUpdatesButDoesNotOverwriteOtherWriters(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	g.Expect(Apply(ctx, api, manifest("updated", `"replicas": 3`))).To(Succeed())
	g.Expect(Apply(ctx, api, manifest("updated", `"replicas": 4`))).To(Succeed())
	set := replicaSet(t, "updated")
	g.Expect(set.Spec.Replicas).To(BeEquivalentTo(4))

	g.Expect(api.Patch(ctx, set, client.RawPatch(types.MergePatchType, []byte(`{"spec": {"replicas": 6}}`)))).To(Succeed())
	g.Expect(Apply(ctx, api, manifest("updated", `"replicas": 4`))).To(MatchError(And(ContainSubstring("changed outside Helm"), ContainSubstring(".spec.replicas"))))
	g.Expect(replicaSet(t, "updated").Spec.Replicas).To(BeEquivalentTo(6))
	g.Expect(Apply(ctx, api, manifest("updated", `"replicas": 6`))).To(Succeed())
}

func TestApplyRejectsAReplicaSetThatTheChartDidNotCreate(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	g.Expect(Apply(ctx, api, manifest("template", `"replicas": 3`))).To(Succeed())
	g.Expect(api.Create(ctx, &hwv1alpha1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "foreign"}, Spec: replicaSet(t, "template").Spec,
	})).To(Succeed())
	g.Expect(Apply(ctx, api, manifest("foreign", `"replicas": 3`))).To(MatchError(ContainSubstring("not created by the chart")))
}

func TestApplyReportsAnInvalidSpecWithoutWaiting(t *testing.T) {
	g := NewWithT(t)
	g.Expect(Apply(t.Context(), api, manifest("invalid", `"replicas": -1`))).To(MatchError(ContainSubstring("spec.replicas")))
	g.Expect(Apply(t.Context(), api, manifest("invalid", `"replicas": 3, "qorum": {}`))).To(MatchError(ContainSubstring("qorum")))
}

func TestApplyWaitsForTheCRD(t *testing.T) {
	served := false
	late := interceptor.NewClient(api, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if !served {
				served = true
				return &meta.NoKindMatchError{}
			}
			return c.Get(ctx, key, o)
		},
	})
	NewWithT(t).Expect(Apply(t.Context(), late, manifest("late", `"replicas": 3`))).To(Succeed())
	replicaSet(t, "late")
}

func TestSmokeTestFailsWithoutAnOperatorAndCleansUp(t *testing.T) {
	g := NewWithT(t)
	ctx, timeOut := context.WithCancel(t.Context())
	defer timeOut()
	c := interceptor.NewClient(api, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			defer timeOut()
			return c.Get(ctx, key, o)
		},
	})
	g.Expect(SmokeTest{Client: c, Namespace: "default", Out: io.Discard}.Run(ctx)).To(MatchError(ContainSubstring("check the operator's pod")))
	var left hwv1alpha1.PartitionList
	g.Expect(api.List(t.Context(), &left)).To(Succeed())
	g.Expect(left.Items).To(BeEmpty())
}

func TestSmokeTestPassesOnceThePartitionHasAStatus(t *testing.T) {
	c := interceptor.NewClient(api, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			o.(*hwv1alpha1.Partition).Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.PartitionAccepted}}
			return nil
		},
	})
	var out strings.Builder
	g := NewWithT(t)
	g.Expect(SmokeTest{Client: c, Namespace: "default", Out: &out}.Run(t.Context())).To(Succeed())
	g.Expect(out.String()).To(And(ContainSubstring("ok: the operator reconciles"), HaveSuffix("is deleted\n")))
}
