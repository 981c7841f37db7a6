// Package monitoring checks the alerts, runbooks and dashboards against each other and against the metrics that nodes and
// the operator serve. It needs no Prometheus; test/e2e/helm runs one.
package monitoring
