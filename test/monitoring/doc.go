// Package monitoring tests the alerts and the dashboard of config/ against the metrics that nodes and the operator serve.
package monitoring
