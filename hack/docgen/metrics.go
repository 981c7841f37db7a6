package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/node"
)

func writeMetrics(out *markdown) error {
	out.block("The standard Go, process and controller-runtime metrics are omitted. See [Monitoring](../monitoring.md) for scraping and alerts.")
	out.block("## Node")
	if err := writeMetricTable(out, node.MetricDescriptions()...); err != nil {
		return err
	}
	out.block("## Operator")
	return writeMetricTable(out, append(append(certificates.Metrics(), partition.FlappingMetric), report.StatusMetrics()...)...)
}

// descFields parses the string form of a prometheus.Desc, which has no accessors.
var descFields = regexp.MustCompile(`fqName: "([^"]*)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{([^}]*)\}`)

func writeMetricTable(out *markdown, metrics ...*prometheus.Desc) error {
	rows := map[string][]string{}
	for _, desc := range metrics {
		m := descFields.FindStringSubmatch(desc.String())
		if m == nil {
			return fmt.Errorf("cannot parse %s", desc)
		}
		help, err := strconv.Unquote(m[2])
		if err != nil {
			return fmt.Errorf("help of %s: %w", m[1], err)
		}
		if strings.HasPrefix(m[1], "highwater_") {
			rows[m[1]] = []string{code(m[1]), strings.ReplaceAll(m[3], ",", ", "), help}
		}
	}
	out.table("Metric", "Labels", "Description")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		out.row(rows[name]...)
	}
	return nil
}
