package partition

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type builderIndexer struct{ *fake.ClientBuilder }

func (b builderIndexer) IndexField(_ context.Context, object client.Object, field string, values client.IndexerFunc) error {
	b.WithIndex(object, field, values)
	return nil
}

func TestScrapeDoesNotListAllPartitionsAtOnce(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	builder := fake.NewClientBuilder().WithScheme(scheme).WithObjects(&hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "logs"}})
	if err := caches.AddPartitionIndexes(t.Context(), builderIndexer{builder}); err != nil {
		t.Fatal(err)
	}
	const partitions = 10
	for index := range int32(partitions) {
		p := member(index, nil)
		p.Status.Replicas = []hwv1alpha1.ReplicaStatus{{Flapping: &hwv1alpha1.ReplicaFlapping{}}}
		builder.WithObjects(&p)
	}
	orphan := member(partitions, func(p *hwv1alpha1.Partition) { p.Spec.ReplicaSetRef.Name = "deleted" })
	orphan.Status.Replicas = []hwv1alpha1.ReplicaStatus{{}}
	builder.WithObjects(&orphan)
	cache := interceptor.NewClient(builder.Build(), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			err := c.List(ctx, list, options...)
			if listed, ok := list.(*hwv1alpha1.PartitionList); ok && len(listed.Items) >= partitions {
				t.Error("one list had all Partitions")
			}
			return err
		},
	})
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(FlappingCollector{Cache: cache})
	families, err := registry.Gather()
	if err != nil || len(families) != 1 || len(families[0].GetMetric()) != 1 {
		t.Fatalf("gathered %v, error %v; want only the existing ReplicaSet's series", families, err)
	}
	if got := families[0].GetMetric()[0].GetGauge().GetValue(); got != partitions {
		t.Errorf("%v replicas flap, want %d", got, partitions)
	}
}

func TestLagCountsAsFlappingOnPartitionsWithoutAnObject(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	set, withObject := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "logs"}}, member(0,
		nil)
	topic := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "t"}}
	topic.Spec.ReplicaSetRef.Name, topic.Spec.Partitions, topic.Status.TopicID = "logs", 3, "id"
	builder := fake.NewClientBuilder().WithScheme(scheme).WithObjects(set.Object(), &withObject, topic)
	if err := caches.AddPartitionIndexes(t.Context(), builderIndexer{builder}); err != nil {
		t.Fatal(err)
	}
	c := clustertest.New()
	clusters := cluster.NewRegistry(c.Open)
	clusters.Ensure(cluster.Target{ReplicaSet: set.Key()})
	c.Follow(1000, 1)
	for _, name := range []string{"t", "__consumer_offsets"} {
		c.MakeTopic(cluster.NewTopic{Name: name, Partitions: 3, ReplicationFactor: 3})
	}
	for index, minutesAgo := range [][]int{{1, 2, 3}, {1, 2, 3, 4}, {1, 2, 60}} {
		for _, ago := range minutesAgo {
			for _, name := range []string{"t", "__consumer_offsets"} {
				c.Fact(0, name, nodeapi.Fact{
					Topic: name, Index: int32(index), Replica: 2, Reason: cluster.ReasonLagTimeExceeded,
					Time: time.Now().Add(-time.Duration(ago) * time.Minute),
				})
			}
		}
	}
	counts, err := FlappingCollector{Cache: builder.Build(), Clusters: clusters}.countBySet(t.Context())
	if err != nil || len(counts) != 1 || counts[brokerOfSet{"n", "logs", 2}] != 1 {
		t.Errorf("got %v, %v; want only index 1", counts, err)
	}
}
