package helm

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/monitoring"
)

// The uids of the dashboards.
const (
	overview    = "highwater"
	replication = "highwater-replication"
	quorum      = "highwater-quorum"
	throughput  = "highwater-throughput"
	disks       = "highwater-disks"
	consumers   = "highwater-consumers"
	tiering     = "highwater-tiering"
)

// dashboard evaluates a dashboard's queries as Grafana does after a user has selected the ReplicaSet.
type dashboard struct {
	monitoring.Dashboard
	prometheus *prometheus
	variables  map[string]string
}

func loadDashboards(ctx context.Context, c *monitoredChart, p *prometheus) map[string]*dashboard {
	dashboards := map[string]*dashboard{}
	for _, configMap := range admitted[corev1.ConfigMap](ctx, c, "monitoring-dashboards.yaml", enableAll) {
		for _, model := range configMap.Data {
			d := &dashboard{prometheus: p, variables: map[string]string{}}
			Expect(json.Unmarshal([]byte(model), &d.Dashboard)).To(Succeed())
			for _, variable := range d.Templating.List {
				d.variables[variable.Name] = variable.AllValue
			}
			maps.Copy(d.variables, map[string]string{
				"namespace": c.cluster.Namespace, "replicaset": fw.ReplicaSetName, "__rate_interval": rateInterval.String(),
			})
			dashboards[d.UID] = d
		}
	}
	return dashboards
}

func (d *dashboard) expand(query string) string {
	return os.Expand(query, func(name string) string { return d.variables[name] })
}

// options returns the values that each query variable offers.
func (d *dashboard) options(ctx context.Context) map[string][]string {
	options := map[string][]string{}
	for _, variable := range d.Templating.List {
		if selector, label := variable.LabelValues(); variable.Type == "query" {
			options[variable.Name] = d.prometheus.labelValues(ctx, d.expand(selector), label)
		}
	}
	return options
}

// problems lists the queries that return no data, or series that the legend cannot name.
func (d *dashboard) problems(ctx context.Context) (problems []string) {
	for _, panel := range d.Visualizations() {
		for _, target := range panel.Targets {
			evaluate := d.prometheus.history
			if target.Instant {
				evaluate = d.prometheus.query
			}
			all := evaluate(ctx, d.expand(target.Expr))
			if len(all) == 0 {
				problems = append(problems, panel.Title+": no data from "+target.Expr)
			}
			for _, s := range all {
				if name, complete := target.Legend(s.labels); !complete {
					problems = append(problems, panel.Title+": a series lacks a label of its legend: "+name)
				}
			}
		}
	}
	return problems
}

// read returns one number for each series of a panel, by the series' name in the legend.
func (d *dashboard) read(ctx context.Context, title string, evaluate func(context.Context, string) []series, reduce func([]float64) float64) map[string]float64 {
	GinkgoHelper()
	var panel monitoring.Panel
	Expect(d.Visualizations()).To(ContainElement(HaveField("Title", title), &panel))
	values := map[string]float64{}
	for _, target := range panel.Targets {
		for _, s := range evaluate(ctx, d.expand(target.Expr)) {
			name, _ := target.Legend(s.labels)
			Expect(values).NotTo(HaveKey(name), "2 series of %q have the same name", title)
			values[name] = reduce(s.values)
		}
	}
	return values
}

// reading is polled by Eventually.
type reading func(context.Context) map[string]float64

// current reads a panel's latest values. The series of a stat panel has the panel's title.
func (d *dashboard) current(title string) reading {
	return func(ctx context.Context) map[string]float64 {
		return d.read(ctx, title, d.prometheus.query, slices.Max)
	}
}

// peak reads the highest values that a panel has shown.
func (d *dashboard) peak(title string) reading {
	return func(ctx context.Context) map[string]float64 {
		return d.read(ctx, title, d.prometheus.history, slices.Max)
	}
}

// total reads the areas under the graphs of a panel that shows rates.
func (d *dashboard) total(title string) reading {
	integrate := func(rates []float64) (total float64) {
		for _, rate := range rates {
			total += rate * scrapeInterval.Seconds()
		}
		return total
	}
	return func(ctx context.Context) map[string]float64 {
		return d.read(ctx, title, d.prometheus.history, integrate)
	}
}

// expectStats waits until each of the stat panels shows its value.
func (d *dashboard) expectStats(ctx context.Context, want map[string]int) {
	GinkgoHelper()
	for title, value := range want {
		Eventually(ctx, d.current(title)).Should(show(title, value))
	}
}

// show matches a reading in which a series has this value.
func show(name string, value int) OmegaMatcher { return HaveKeyWithValue(name, float64(value)) }

// showAbove matches a reading in which a series exceeds this value.
func showAbove(name string, value int) OmegaMatcher {
	return HaveKeyWithValue(name, BeNumerically(">", value))
}

// showAbout matches a reading in which a series is within 20% of this value. For a counter that starts at 0,
// rate() alone can be 10% low.
func showAbout(name string, value int) OmegaMatcher {
	return HaveKeyWithValue(name, BeNumerically("~", value, value/5))
}
