package helm

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// The Prometheus Operator's module is downloaded for its CRDs only, so it is not in go.mod.
const (
	operatorModule = "github.com/prometheus-operator/prometheus-operator@v0.92.1"
	operatorSum    = "h1:rHWuFo6SVya4FBSCNg2DCzyc4xAv54zk3eDTzp5mQZc="
)

const enableAll = "monitoring.podMonitor.enabled=true,monitoring.prometheusRule.enabled=true,monitoring.dashboards.enabled=true"

// monitoredChart renders the chart for a cluster that has the Prometheus Operator's CRDs.
type monitoredChart struct {
	cluster *fw.Cluster
	helm    string
}

func newChart(ctx context.Context, c *fw.Cluster) *monitoredChart {
	helm, err := exec.LookPath("helm")
	if err != nil {
		By("building Helm, which takes several minutes the first time")
		if helm, err = cluster.Run(ctx, "", "go", "-C", fw.Path("hack/tools/helm"), "tool", "-n", "helm"); err != nil {
			fw.NotRun("helm is not on the PATH, and building it failed: %v", err)
		}
	}
	download, err := cluster.Run(ctx, "", "go", "-C", GinkgoT().TempDir(), "mod", "download", "-json", operatorModule)
	if err != nil {
		fw.NotRun("cannot download the Prometheus Operator's CRDs: %v %s", err, download)
	}
	var module struct{ Dir, Sum string }
	Expect(json.Unmarshal([]byte(download), &module)).To(Succeed())
	Expect(module.Sum).To(Equal(operatorSum))
	for _, resource := range []string{"podmonitors", "prometheusrules"} {
		crd := filepath.Join(module.Dir, "example", "prometheus-operator-crd", "monitoring.coreos.com_"+resource+".yaml")
		fw.Must(c.Kubectl(ctx, "create", "-f", crd))
		Eventually(ctx, c.Kubectl).WithArguments("get", resource).Should(BeEmpty())
	}
	return &monitoredChart{c, strings.TrimSpace(helm)}
}

// template renders the chart with the values in set, and with the other arguments of helm template.
func (c *monitoredChart) template(ctx context.Context, set string, args ...string) (string, error) {
	return cluster.Run(ctx, "", c.helm, append([]string{
		"template", "highwater", fw.Path("charts/highwater"), "--namespace", fw.SystemNamespace, "--set", "image.repository=highwater," + set,
	}, args...)...)
}

// admitted renders one template and returns its objects as the API server would store them. Unknown fields are errors.
func admitted[T any](ctx context.Context, c *monitoredChart, template, set string) (objects []T) {
	GinkgoHelper()
	manifests := fw.Must(c.template(ctx, set, "--show-only", "templates/"+template))
	out := fw.Must(c.cluster.KubectlWithInput(ctx, manifests, "create", "--dry-run=server", "--validate=strict", "-o", "json", "-f", "-"))
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var object T
		Expect(decoder.Decode(&object)).To(Succeed())
		objects = append(objects, object)
	}
	return objects
}

// podMonitor has the fields of a PodMonitor that the chart sets.
type podMonitor struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		NamespaceSelector struct {
			Any        bool
			MatchNames []string
		}
		Selector            metav1.LabelSelector
		PodMetricsEndpoints []struct {
			Port, Interval, Scheme string
			TLSConfig              struct {
				ServerName string
				KeySecret  struct{ Name string }
			}
			HonorLabels                    bool
			Relabelings, MetricRelabelings []relabeling
		}
	}
}

type relabeling struct {
	SourceLabels                            []string
	Action, Regex, TargetLabel, Replacement string
}

// prometheusRule is a PrometheusRule. Its spec has the format of a rule file.
type prometheusRule struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              runtime.RawExtension
}

type alertRule struct {
	Alert, Expr         string
	Labels, Annotations map[string]string
}

func (r prometheusRule) alerts() map[string]alertRule {
	var file struct{ Groups []struct{ Rules []alertRule } }
	Expect(json.Unmarshal(r.Spec.Raw, &file)).To(Succeed())
	alerts := map[string]alertRule{}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			alerts[rule.Alert] = rule
		}
	}
	return alerts
}

func (c *monitoredChart) podMonitors(ctx context.Context, set string) []podMonitor {
	GinkgoHelper()
	return admitted[podMonitor](ctx, c, "monitoring-podmonitors.yaml", enableAll+","+set)
}

func (c *monitoredChart) rule(ctx context.Context, set string) prometheusRule {
	GinkgoHelper()
	rules := admitted[prometheusRule](ctx, c, "monitoring-rules.yaml", enableAll+","+set)
	Expect(rules).To(HaveLen(1))
	return rules[0]
}
