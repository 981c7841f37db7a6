// Package helm tests charts/highwater: what it renders, which needs no cluster, and a release on real kubelets.
//
// The code in monitoring_*.go tests the chart's PodMonitors, alerts and dashboards. The API server validates the
// rendered objects against the Prometheus Operator's CRDs, and a real Prometheus, configured from those objects,
// scrapes a cluster under faults. The specs read values through the dashboards' own queries.
//
// Every query of every panel must return data. The specs shorten the alerts' durations, and provide the pod discovery
// themselves, because Debian's Prometheus has none.
package helm
