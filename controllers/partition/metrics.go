package partition

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// FlappingMetric describes what a FlappingCollector shows.
var FlappingMetric = prometheus.NewDesc("highwater_operator_flapping_replicas",
	"Replicas on a broker that repeatedly leave and rejoin the ISR, counted from ISRFlapping until ISRSettled. "+
		"Without a Partition object, a replica counts while lag has removed it 3 times in the last 10 minutes. "+
		"Aggregate with max.",
	[]string{"namespace", "replicaset", "node_id"}, nil)

// FlappingCollector counts the replicas that flap by the Partitions' statuses, so that metric and objects agree, also after
// a restart of the operator.
type FlappingCollector struct {
	// Cache is the manager's.
	Cache client.Reader
	// Clusters, if set, adds the partitions of Topics without an object, by the leaders' reports of lagging replicas.
	Clusters *cluster.Registry
}

// Describe is prometheus.Collector's.
func (FlappingCollector) Describe(out chan<- *prometheus.Desc) { out <- FlappingMetric }

// Collect is prometheus.Collector's. While the cache is being filled it shows nothing, and fails no scrape.
func (c FlappingCollector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	flapping, err := c.countBySet(ctx)
	if err != nil { // The reader may lack the manager's indexes.
		flapping, err = c.countAll(ctx)
	}
	if err != nil {
		log.Log.Info("failed to count flapping replicas", "error", err.Error())
		return
	}
	for at, n := range flapping {
		out <- prometheus.MustNewConstMetric(FlappingMetric, prometheus.GaugeValue, n, at.namespace, at.set, fmt.Sprint(at.id))
	}
}

// countBySet copies few Partitions at a time, so that a scrape does not raise the operator's peak memory.
func (c FlappingCollector) countBySet(ctx context.Context) (flappingCounts, error) {
	var sets hwv1alpha1.ReplicaSetList
	if err := c.Cache.List(ctx, &sets, client.UnsafeDisableDeepCopy); err != nil {
		return nil, err
	}
	counts := flappingCounts{}
	for i := range sets.Items {
		if err := tenants.EachGrantedPartition(ctx, c.Cache, omission.InForce(&sets.Items[i]), counts.add); err != nil {
			return nil, err
		}
		if err := c.countWithoutObject(ctx, client.ObjectKeyFromObject(&sets.Items[i]), counts); err != nil {
			return nil, err
		}
	}
	return counts, nil
}

func (c FlappingCollector) countWithoutObject(ctx context.Context, set client.ObjectKey, counts flappingCounts) error {
	if c.Clusters == nil {
		return nil
	}
	connection, found := c.Clusters.Get(set)
	if !found {
		return nil
	}
	for _, exit := range connection.Facts().Repeated(DefaultFlapping.Exits, time.Now().Add(-DefaultFlapping.Window)) {
		cache := caches.In(c.Cache, metav1.NamespaceAll)
		objects, err := caches.PartitionsAt(ctx, cache, set, exit.Topic, exit.Index)
		if err != nil {
			return err
		}
		if len(objects) > 0 {
			continue
		}
		topics, err := caches.CachedTopicsOf(ctx, cache, set, exit.Topic)
		if err != nil && !meta.IsNoMatchError(err) { // The CRD of Topics may be missing.
			return err
		}
		manages := func(t *hwv1alpha1.Topic) bool { return t.Status.TopicID != "" && exit.Index < t.Spec.Partitions }
		if slices.ContainsFunc(topics, manages) {
			counts[brokerOfSet{set.Namespace, set.Name, int32(exit.Replica)}]++
		}
	}
	return nil
}

func (c FlappingCollector) countAll(ctx context.Context) (flappingCounts, error) {
	var all hwv1alpha1.PartitionList
	err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy)
	counts := flappingCounts{}
	for i := range all.Items {
		if p := &all.Items[i]; !tenancy.IsTenant(p) {
			counts.add(p)
		}
	}
	return counts, err
}

// flappingCounts has an entry for each broker with a replica.
type flappingCounts map[brokerOfSet]float64

type brokerOfSet struct {
	namespace, set string
	id             int32
}

func (counts flappingCounts) add(p *hwv1alpha1.Partition) {
	for _, replica := range p.Status.Replicas {
		n := 0.0
		if replica.Flapping != nil {
			n = 1
		}
		counts[brokerOfSet{p.ReplicaSetKey().Namespace, p.Spec.ReplicaSetRef.Name, replica.ID}] += n
	}
}
