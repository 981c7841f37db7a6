package helm

import (
	"context"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// discovery replaces Prometheus' Kubernetes service discovery, which Debian's build lacks. It serves the ports of
// the pods that a PodMonitor selects, with the same meta labels, for HTTP service discovery.
type discovery struct {
	client client.Client
	// operator is the pod that the chart's Deployment would create. The local backend runs its process without a pod.
	operator corev1.Pod
}

func newDiscovery(ctx context.Context, c *monitoredChart) *discovery {
	var hosts corev1.NodeList
	Expect(c.cluster.Client.List(ctx, &hosts)).To(Succeed())
	address := hosts.Items[0].Status.Addresses[0].Address
	if address == "127.0.0.1" {
		fw.NotRun("the operator serves no metrics when pods share one address; use Linux and -address-mode=own")
	}
	template := admitted[appsv1.Deployment](ctx, c, "deployment.yaml", "")[0].Spec.Template
	template.Namespace, template.Name = fw.SystemNamespace, fw.OperatorName
	return &discovery{c.cluster.Client, corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec, Status: corev1.PodStatus{PodIP: address}}}
}

type targetGroup struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// serve returns the URL of a PodMonitor's targets.
func (d *discovery) serve(monitor podMonitor) string {
	selector := fw.Must(metav1.LabelSelectorAsSelector(&monitor.Spec.Selector))
	namespaces := monitor.Spec.NamespaceSelector.MatchNames
	if len(namespaces) == 0 {
		namespaces = []string{monitor.Namespace}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var pods corev1.PodList
		if err := d.client.List(r.Context(), &pods); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		groups := []targetGroup{}
		for _, pod := range append(pods.Items, d.operator) {
			inScope := monitor.Spec.NamespaceSelector.Any || slices.Contains(namespaces, pod.Namespace)
			if inScope && selector.Matches(labels.Set(pod.Labels)) && pod.Status.PodIP != "" {
				groups = append(groups, podTargets(pod)...)
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(groups) // Prometheus retries
	}))
	DeferCleanup(server.Close)
	return server.URL
}

var invalidInLabelName = regexp.MustCompile(`\W`)

func podTargets(pod corev1.Pod) (groups []targetGroup) {
	meta := map[string]string{"__meta_kubernetes_namespace": pod.Namespace, "__meta_kubernetes_pod_name": pod.Name}
	for name, value := range pod.Labels {
		meta["__meta_kubernetes_pod_label_"+invalidInLabelName.ReplaceAllString(name, "_")] = value
	}
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			meta["__meta_kubernetes_pod_container_port_name"] = port.Name
			address := net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(int(port.ContainerPort)))
			groups = append(groups, targetGroup{[]string{address}, maps.Clone(meta)})
		}
	}
	return groups
}

// relabelConfig is a relabeling with the field names of Prometheus' configuration.
type relabelConfig struct {
	SourceLabels []string `json:"source_labels,omitempty"`
	Action       string   `json:"action"`
	Regex        string   `json:"regex,omitempty"`
	TargetLabel  string   `json:"target_label,omitempty"`
	Replacement  string   `json:"replacement,omitempty"`
}

// scrapeConfigs translates a PodMonitor as the Prometheus Operator does: the standard relabelings, then its own.
func (d *discovery) scrapeConfigs(monitor podMonitor) (configs []any) {
	url := d.serve(monitor)
	for i, endpoint := range monitor.Spec.PodMetricsEndpoints {
		relabelings := []relabelConfig{
			{Action: "keep", SourceLabels: []string{"__meta_kubernetes_pod_container_port_name"}, Regex: endpoint.Port},
			{Action: "replace", SourceLabels: []string{"__meta_kubernetes_namespace"}, TargetLabel: "namespace"},
			{Action: "replace", SourceLabels: []string{"__meta_kubernetes_pod_name"}, TargetLabel: "pod"},
			{Action: "replace", Replacement: monitor.Namespace + "/" + monitor.Name, TargetLabel: "job"},
		}
		for _, r := range endpoint.Relabelings {
			relabelings = append(relabelings, relabelConfig(r))
		}
		configs = append(configs, map[string]any{
			"job_name":        "podMonitor/" + monitor.Namespace + "/" + monitor.Name + "/" + strconv.Itoa(i),
			"honor_labels":    endpoint.HonorLabels,
			"http_sd_configs": []any{map[string]any{"url": url, "refresh_interval": "5s"}},
			"relabel_configs": relabelings,
		})
	}
	return configs
}
