// Package stallmetric exports which ReplicaSets need an action from a user.
package stallmetric

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Desc describes the metric of a Collector.
var Desc = prometheus.NewDesc("highwater_operator_replicaset_stalled",
	"1 while a ReplicaSet has Stalled=True, and absent otherwise. The reason, such as InvalidSpec, is the one that starts the condition's message. "+
		"Every operator pod exports the same value.",
	[]string{"namespace", "replicaset", "reason"}, nil)

// Collector reads the ReplicaSets' conditions.
type Collector struct {
	// Cache is the manager's.
	Cache client.Reader
}

// Describe implements prometheus.Collector.
func (Collector) Describe(out chan<- *prometheus.Desc) { out <- Desc }

// Collect implements prometheus.Collector. It exports nothing until the cache has synced.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all hwv1alpha1.ReplicaSetList
	if err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		log.Log.Info("failed to list stalled ReplicaSets", "error", err.Error())
		return
	}
	for i := range all.Items {
		rs := &all.Items[i]
		if stalled := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ConditionStalled); stalled != nil && stalled.Status == metav1.ConditionTrue {
			reason, _, _ := strings.Cut(stalled.Message, ":")
			out <- prometheus.MustNewConstMetric(Desc, prometheus.GaugeValue, 1, rs.Namespace, rs.Name, reason)
		}
	}
}
