package httpapi

import (
	"errors"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/highwater-io/highwater/pkg/identity"
)

// nameLabels are the labels whose values clients choose, and which ACLs hide from other clients.
var nameLabels = []string{"topic", "group", "principal", "user", "client_id", "transactional_id"}

// WithheldMetric appears in place of the series that a scrape may not read.
var WithheldMetric = prometheus.NewDesc("highwater_metrics_withheld",
	"1 if this scrape lacks the series that name topics, groups or principals, because the node enforces ACLs and the "+
		"scraper presented no viewer certificate. Absent otherwise, and while there are no such series.", nil, nil)

// revealsNames reports whether a public route may name topics, groups and principals in its response.
func (s *Server) revealsNames(r *http.Request) bool {
	if !s.tls.HidesNames {
		return true
	}
	credential := credentialOf(r)
	return credential != nil && credential.Check() == nil &&
		(credential.Identity.Role == identity.Viewer || credential.Identity.Role == identity.Operator)
}

// metrics serves the registry. Each kind of caller has its own limit, so anonymous scrapes cannot crowd out Prometheus.
func (s *Server) metrics(registry prometheus.Gatherer) http.HandlerFunc {
	options := promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}
	all, public := promhttp.HandlerFor(registry, options), promhttp.HandlerFor(withoutNames(registry), options)
	return func(w http.ResponseWriter, r *http.Request) {
		if s.revealsNames(r) {
			all.ServeHTTP(w, r)
		} else {
			public.ServeHTTP(w, r)
		}
	}
}

func withoutNames(registry prometheus.Gatherer) prometheus.GathererFunc {
	marker := prometheus.NewRegistry()
	marker.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		out <- prometheus.MustNewConstMetric(WithheldMetric, prometheus.GaugeValue, 1)
	}))
	return func() ([]*dto.MetricFamily, error) {
		families, err := registry.Gather()
		if err != nil { // It quotes the labels of the series.
			return nil, errors.New("failed to collect the metrics; present the viewer's certificate for the cause")
		}
		if !slices.ContainsFunc(families, hasNames) {
			return families, nil
		}
		withheld, err := marker.Gather()
		return append(slices.DeleteFunc(families, hasNames), withheld...), err
	}
}

func hasNames(family *dto.MetricFamily) bool {
	return slices.ContainsFunc(family.GetMetric(), func(m *dto.Metric) bool {
		return slices.ContainsFunc(m.GetLabel(), func(label *dto.LabelPair) bool { return slices.Contains(nameLabels, label.GetName()) })
	})
}

// redactable is an error that can name a topic, as in the path of a file.
type redactable interface {
	error
	Redacted() string
}

// causeFor returns the text of a failed probe.
func (s *Server) causeFor(r *http.Request, err error) string {
	if cause, is := errors.AsType[redactable](err); is && !s.revealsNames(r) {
		return cause.Redacted()
	}
	return err.Error()
}
