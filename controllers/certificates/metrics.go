package certificates

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var (
	certificateLabels = []string{"namespace", "replicaset", "certificate"}
	certificateExpiry = prometheus.NewDesc("highwater_operator_certificate_expiry_timestamp_seconds",
		"Unix time at which a certificate in a ReplicaSet's status.tls.certificates expires. Every operator pod exports the same value.", certificateLabels, nil)
	certificateLifetime = prometheus.NewDesc("highwater_operator_certificate_lifetime_seconds",
		"Length of the validity of a certificate in a ReplicaSet's status.tls.certificates.", certificateLabels, nil)
)

// Metrics describes the metrics of a Collector.
func Metrics() []*prometheus.Desc {
	return []*prometheus.Desc{certificateExpiry, certificateLifetime}
}

// Collector exports the validity of certificates from the ReplicaSets' statuses.
type Collector struct {
	// Cache is the manager's.
	Cache client.Reader
}

// Describe implements prometheus.Collector.
func (Collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range Metrics() {
		out <- desc
	}
}

// Collect implements prometheus.Collector. It exports nothing until the cache has synced.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all hwv1alpha1.ReplicaSetList
	if err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		log.Log.Info("failed to list certificates", "error", err.Error())
		return
	}
	for i := range all.Items {
		rs := &all.Items[i]
		if rs.Status.TLS == nil {
			continue
		}
		for _, s := range rs.Status.TLS.Certificates {
			out <- prometheus.MustNewConstMetric(certificateExpiry, prometheus.GaugeValue, float64(s.NotAfter.Unix()), rs.Namespace, rs.Name, s.Name)
			out <- prometheus.MustNewConstMetric(certificateLifetime, prometheus.GaugeValue, float64(s.NotAfter.Unix()-s.NotBefore.Unix()), rs.Namespace, rs.Name, s.Name)
		}
	}
}
