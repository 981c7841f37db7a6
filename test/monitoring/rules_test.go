package monitoring

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/node"
)

// served has the labels of every metric that nodes and the operator describe, and of Prometheus' own up and ALERTS.
func served(t *testing.T) map[string][]string {
	t.Helper()
	form := regexp.MustCompile(`fqName: "([a-z_]+)".*variableLabels: \{([^}]*)\}`)
	all := map[string][]string{"up": nil, "ALERTS": {"alertname", "alertstate", "severity"}}
	for _, d := range slices.Concat(append(node.MetricDescriptions(), partition.FlappingMetric), report.StatusMetrics(), certificates.Metrics()) {
		found := form.FindStringSubmatch(d.String())
		if found == nil {
			if !strings.Contains(d.String(), `fqName: "go_`) && !strings.Contains(d.String(), `fqName: "process_`) {
				t.Fatalf("can't read %s", d)
			}
			continue
		}
		all[found[1]] = strings.FieldsFunc(found[2], func(r rune) bool { return r == ',' || r == ' ' })
	}
	return all
}

// targetLabels are those of where a metric was scraped, and le of histograms.
var targetLabels = []string{"job", "namespace", "replicaset", "pod", "le"}

var (
	selector    = regexp.MustCompile(`\b((?:highwater|process)_[a-z0-9_]+|up|ALERTS)\b(?:\{([^}]*)\})?(\[[0-9a-z_$]+\])?`)
	grouping    = regexp.MustCompile(`\bby \(([^)]*)\)`)
	aggregation = regexp.MustCompile(`\b(sum|min|max|avg|count)\b`)
	matcher     = regexp.MustCompile(`^([a-z_]+)(?:=|=~|!=|!~)"[^"]*"$`)
	histograms  = regexp.MustCompile(`_(bucket|sum|count)$`)
)

// checkExpression says what of an expression no node serves, or what reads a counter as if it were a gauge.
func checkExpression(metrics map[string][]string, expression string) (problems []string) {
	if strings.Count(expression, "(") != strings.Count(expression, ")") {
		problems = append(problems, "brackets are open")
	}
	var labels []string
	found := selector.FindAllStringSubmatch(expression, -1)
	if len(found) == 0 {
		problems = append(problems, "no metric is used")
	}
	for _, use := range found {
		name := use[1]
		own, exists := metrics[name]
		if !exists && histograms.MatchString(name) {
			name = histograms.ReplaceAllString(name, "")
			own, exists = metrics[name]
		}
		if !exists {
			problems = append(problems, "no node serves "+use[1])
			continue
		}
		labels = append(labels, own...)
		isCounter := strings.HasSuffix(use[1], "_total") || name != use[1]
		overTime := strings.Contains(expression, "predict_linear("+use[0]+",") ||
			strings.Contains(expression, "_over_time("+use[0]+")") || strings.Contains(expression, "_over_time("+use[0]+" offset ")
		if (isCounter || overTime) != (use[3] != "") {
			problems = append(problems, use[1]+": a counter is used with a range, anything else is not")
		}
		for _, part := range strings.Split(use[2], ",") {
			if part == "" {
				continue
			}
			m := matcher.FindStringSubmatch(strings.TrimSpace(part))
			if m == nil || !slices.Contains(own, m[1]) && !slices.Contains(targetLabels, m[1]) {
				problems = append(problems, use[1]+" has no such label: "+part)
			}
		}
	}
	for _, group := range grouping.FindAllStringSubmatch(expression, -1) {
		for _, label := range strings.Split(group[1], ",") {
			if label = strings.TrimSpace(label); !slices.Contains(labels, label) && !slices.Contains(targetLabels, label) {
				problems = append(problems, "grouped by "+label+", which nothing in it has")
			}
		}
	}
	return problems
}

type alert struct {
	Name        string            `json:"alert"`
	Expr        string            `json:"expr"`
	For         node.Duration     `json:"for"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

func alerts(t *testing.T) (all []alert) {
	t.Helper()
	var file struct {
		Groups []struct {
			Name  string  `json:"name"`
			Rules []alert `json:"rules"`
		} `json:"groups"`
	}
	if err := yaml.UnmarshalStrict(read(t, "config/prometheus/rules.yaml"), &file); err != nil {
		t.Fatal(err)
	}
	for _, group := range file.Groups {
		all = append(all, group.Rules...)
	}
	if len(all) == 0 {
		t.Fatal("there are no alerts")
	}
	return all
}

func TestAlertsUseMetricsThatNodesServe(t *testing.T) {
	metrics, seen := served(t), map[string]bool{}
	for _, rule := range alerts(t) {
		if rule.Name == "" || seen[rule.Name] || rule.Annotations["summary"] == "" || rule.Annotations["description"] == "" ||
			!slices.Contains([]string{"critical", "warning", "info"}, rule.Labels["severity"]) {
			t.Errorf("rule %q needs a name of its own, a severity, a summary and a description", rule.Name)
		}
		seen[rule.Name] = true
		for _, problem := range checkExpression(metrics, rule.Expr) {
			t.Errorf("%s: %s", rule.Name, problem)
		}
	}
}

// The chart restricts alerts by namespace, and the overview dashboard selects them by ReplicaSet.
func TestAlertsKeepTheLabelsOfTheirReplicaSet(t *testing.T) {
	for _, rule := range alerts(t) {
		groups := grouping.FindAllStringSubmatch(rule.Expr, -1)
		if len(groups) != len(aggregation.FindAllString(rule.Expr, -1)) {
			t.Errorf("%s aggregates all labels away", rule.Name)
		}
		for _, group := range groups {
			if !strings.HasPrefix(group[1], "namespace, replicaset") {
				t.Errorf("%s aggregates by (%s); start with namespace, replicaset", rule.Name, group[1])
			}
		}
	}
}

func TestWhatIsWrongWithAnExpressionIsFound(t *testing.T) {
	metrics := served(t)
	for expression, want := range map[string]string{
		`max(highwater_under_replicated)`:                                             "no node serves",
		`sum by (pod) (rate(highwater_isr_shrinks_total{why="x"}[5m]))`:               "no such label",
		`sum by (reasons) (rate(highwater_isr_shrinks_total[5m]))`:                    "grouped by reasons",
		`highwater_isr_shrinks_total > 3`:                                             "a counter is used with a range",
		`rate(highwater_under_min_isr_partitions[5m])`:                                "a counter is used with a range",
		`sum(highwater_under_min_isr_partitions`:                                      "brackets are open",
		`vector(1)`:                                                                   "no metric is used",
		`rate(highwater_high_watermark_seconds_sum[5m])`:                              "",
		`sum by (follower, pod) (highwater_replica_lag_records{namespace="$ns"}) > 1`: "",
	} {
		problems := strings.Join(checkExpression(metrics, expression), "; ")
		if want == "" && problems != "" || !strings.Contains(problems, want) {
			t.Errorf("%s: %q, want %q", expression, problems, want)
		}
	}
}
