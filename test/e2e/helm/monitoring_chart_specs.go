package helm

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The chart's monitoring objects", Ordered, ContinueOnFailure, Label("monitoring", "monitoring-chart"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	limit := fw.Limit(2 * time.Minute)
	var chart *monitoredChart

	BeforeAll(func(ctx SpecContext) { chart = newChart(ctx, c) })

	It("are absent by default, and when the values predate them", limit, func(ctx SpecContext) {
		for _, set := range []string{"", "monitoring=null"} {
			Expect(chart.template(ctx, set)).NotTo(MatchRegexp(`monitoring\.coreos\.com|grafana_dashboard`))
		}
	})

	It("select nodes in all namespaces, or in the watched ones", limit, func(ctx SpecContext) {
		Expect(chart.podMonitors(ctx, "")[0].Spec.NamespaceSelector).To(And(HaveField("Any", true), HaveField("MatchNames", BeEmpty())))
		Expect(chart.podMonitors(ctx, "watchNamespaces={a,no}")[0].Spec.NamespaceSelector).
			To(And(HaveField("Any", false), HaveField("MatchNames", HaveExactElements("a", "no"))))
	})

	It("pass the scrape settings to both PodMonitors", limit, func(ctx SpecContext) {
		monitors := chart.podMonitors(ctx, "monitoring.podMonitor.labels.release=stack,monitoring.podMonitor.interval=15s,"+
			"monitoring.podMonitor.relabelings[0].targetLabel=team,monitoring.podMonitor.relabelings[0].replacement=a,"+
			"monitoring.podMonitor.metricRelabelings[0].action=labeldrop,monitoring.podMonitor.metricRelabelings[0].regex=version")
		Expect(monitors).To(HaveLen(2))
		for _, monitor := range monitors {
			Expect(monitor.Labels).To(HaveKeyWithValue("release", "stack"))
			Expect(monitor.Spec.PodMetricsEndpoints).To(HaveExactElements(And(
				HaveField("Interval", "15s"),
				HaveField("Relabelings", ContainElements(HaveField("TargetLabel", "job"), HaveField("TargetLabel", "team"))),
				HaveField("MetricRelabelings", HaveExactElements(HaveField("Regex", "version"))))))
		}
	})

	It("present the viewer's certificate to the restricted brokers of listed ReplicaSets, and scrape those once", limit, func(ctx SpecContext) {
		monitors := chart.podMonitors(ctx, "replicaSet.enabled=true,monitoring.podMonitor.replicaSets[0].namespace=default,"+
			"monitoring.podMonitor.replicaSets[0].name=shop")
		Expect(monitors).To(HaveLen(4))
		Expect(monitors[0].Spec.PodMetricsEndpoints[0].Relabelings[0]).
			To(And(HaveField("Action", "drop"), HaveField("Regex", "default;shop;true|"+fw.SystemNamespace+";logs;true")))
		shop := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "shop"}}
		Expect(monitors[2].Namespace).To(Equal(shop.Namespace))
		Expect(monitors[2].Spec.Selector.MatchLabels).
			To(Equal(map[string]string{specs.LabelReplicaSet: shop.Name, specs.LabelRestrictedMetrics: "true"}))
		Expect(monitors[2].Spec.PodMetricsEndpoints).To(HaveExactElements(And(
			HaveField("Scheme", "https"), HaveField("TLSConfig.ServerName", specs.BootstrapHost(shop)),
			HaveField("TLSConfig.KeySecret.Name", specs.ViewerSecretName(shop)))))
	})

	It("contain the alerts of config/, with the operator's restricted to the release", limit, func(ctx SpecContext) {
		var source prometheusRule
		source.Spec.Raw = fw.Must(yaml.YAMLToJSON(fw.Must(os.ReadFile(fw.Path("config/prometheus/rules.yaml")))))
		got, want := chart.rule(ctx, "").alerts(), source.alerts()
		Expect(got["HighwaterOperatorDown"].Expr).To(ContainSubstring(`namespace="` + fw.SystemNamespace + `"`))
		delete(got, "HighwaterOperatorDown")
		delete(want, "HighwaterOperatorDown")
		Expect(got).To(Equal(want))
	})

	It("apply the settings of the alerts", limit, func(ctx SpecContext) {
		const prefix, runbooks = "monitoring.prometheusRule.", "https://wiki.example/runbooks?a=%20"
		rule := chart.rule(ctx, prefix+"labels.release=stack,"+prefix+"runbookURL="+runbooks+","+prefix+"alertLabels.team=a,"+
			prefix+"alertLabels.severity=none,"+prefix+"disabledAlerts={HighwaterAtMinISR,HighwaterOperatorDown}")
		Expect(rule.Labels).To(HaveKeyWithValue("release", "stack"))
		Expect(rule.alerts()).To(And(HaveKey("HighwaterUnderMinISR"), Not(HaveKey("HighwaterAtMinISR")), Not(HaveKey("HighwaterOperatorDown"))))
		for name, alert := range rule.alerts() {
			Expect(alert.Annotations).To(HaveKeyWithValue("runbook_url", runbooks+"#"+strings.ToLower(name)))
			Expect(alert.Labels).To(And(HaveKeyWithValue("team", "a"), HaveKeyWithValue("severity", Not(Equal("none")))))
		}
	})

	It("restrict the alerts to the watched namespaces, including those without pods", limit, func(ctx SpecContext) {
		alerts := chart.rule(ctx, "watchNamespaces={a,b}").alerts()
		Expect(alerts["HighwaterUnderMinISR"].Expr).To(HaveSuffix(`and on (namespace) up{job="highwater-nodes", namespace=~"a|b"}`))
		Expect(alerts["HighwaterReplicaSetStalled"].Expr).To(HaveSuffix(`(highwater_operator_replicaset_stalled{namespace=~"a|b"}) == 1`))
	})

	It("ignore the operator if it serves no metrics", limit, func(ctx SpecContext) {
		Expect(chart.podMonitors(ctx, "metrics.port=0")).To(HaveExactElements(HaveField("Name", "highwater-nodes")))
		Expect(chart.rule(ctx, "metrics.port=0").alerts()).NotTo(HaveKey("HighwaterOperatorDown"))
	})

	It("hold each dashboard of config/ in a ConfigMap", limit, func(ctx SpecContext) {
		configMaps := admitted[corev1.ConfigMap](ctx, chart, "monitoring-dashboards.yaml",
			enableAll+",monitoring.dashboards.namespace=default,monitoring.dashboards.annotations.grafana_folder=Kafka")
		sources := fw.Must(filepath.Glob(fw.Path("config/grafana/*.json")))
		Expect(configMaps).To(And(HaveLen(len(sources)), HaveEach(And(
			HaveField("Namespace", "default"),
			HaveField("Labels", HaveKeyWithValue("grafana_dashboard", "1")),
			HaveField("Annotations", HaveKeyWithValue("grafana_folder", "Kafka"))))))
		for _, source := range sources {
			Expect(configMaps).To(ContainElement(HaveField("Data", HaveKeyWithValue(filepath.Base(source), string(fw.Must(os.ReadFile(source)))))))
		}
	})

	It("are rejected with invalid values", limit, func(ctx SpecContext) {
		for set, message := range map[string]string{
			"prometheusRule.disabledAlerts={HighwaterTypo}":  `there is no alert "HighwaterTypo"`,
			"prometheusRule.runbookURL=https://a.example/#b": "runbookURL",
			"prometheusRule.alertLabels.my-team=a":           "my-team",
			"podMonitor.interval=often":                      "interval",
			"dashboards.namespace=Grafana":                   "namespace",
		} {
			// The error starts with the command line, which contains the key.
			Expect(chart.template(ctx, enableAll+",monitoring."+set)).Error().To(MatchError(MatchRegexp(`(?s)exit status.*`+message)), set)
		}
		misspelled := fw.Must(chart.template(ctx, enableAll+",monitoring.podMonitor.relabelings[0].target_label=a", "--show-only", "templates/monitoring-podmonitors.yaml"))
		Expect(c.KubectlWithInput(ctx, misspelled, "create", "--dry-run=server", "--validate=strict", "-f", "-")).
			Error().To(MatchError(ContainSubstring("target_label")))
	})
})
