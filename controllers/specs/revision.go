package specs

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// revisionPrefix is part of the revisions that existing pods have.
const revisionPrefix = "v2-"

// UpToDate reports whether the pod was created from the current spec and has had the requested restart. It compares
// annotations, so neither the operator's defaults nor changes made by admission affect the result.
func UpToDate(rs *resolved.ReplicaSet, node Node, pod *corev1.Pod) bool {
	if RestartRequested(rs, pod) || !restoreUpToDate(rs, pod) {
		return false
	}
	wanted, err := revision(rs, node)
	return err == nil && pod.Annotations[AnnotationRevision] == wanted
}

// RestartRequested reports whether the pod has yet to be restarted for spec.restartedAt. A revert to an earlier
// request restarts nothing, unless the later one was in the future.
func RestartRequested(rs *resolved.ReplicaSet, pod *corev1.Pod) bool {
	at, last := restartedAt(rs), pod.Annotations[AnnotationRestartedAt]
	superseded := at < last && last <= pod.CreationTimestamp.UTC().Format(time.RFC3339) // This format sorts by time.
	return at != "" && at != last && !superseded
}

// Repair restores the operator's labels on a pod of rs. It keeps the role label, which describes the running process.
func Repair(rs *resolved.ReplicaSet, node Node, pod *corev1.Pod) (changed bool) {
	labels := operatorLabels(rs, node)
	maps.Copy(labels, listenerLabels(pod))
	delete(labels, LabelRole)
	labels[labelComponent] = cmp.Or(pod.Labels[LabelRole], pod.Labels[labelComponent], labels[labelComponent])
	for key, value := range labels {
		if pod.Labels[key] != value {
			metav1.SetMetaDataLabel(&pod.ObjectMeta, key, value)
			changed = true
		}
	}
	return changed
}

func restartedAt(rs *resolved.ReplicaSet) string {
	if rs.Spec.RestartedAt.IsZero() {
		return ""
	}
	return rs.Spec.RestartedAt.UTC().Format(time.RFC3339)
}

// nodeSettings is the part of the spec that a node applies only when its pod is created, with default values removed.
// A new field must be omitted when empty, so that it leaves existing revisions unchanged. If clients fail while
// the nodes differ in it, controllers/replicaset/internal/access must hold it too.
type nodeSettings struct {
	Role              hwv1alpha1.NodeRole            `json:"role"`
	Image             string                         `json:"image,omitempty"`
	Requests          map[corev1.ResourceName]string `json:"requests,omitempty"`
	Limits            map[corev1.ResourceName]string `json:"limits,omitempty"`
	Pods              hwv1alpha1.PodsSpec            `json:"pods"`
	RackKey           string                         `json:"rackKey,omitempty"`
	Listeners         []ServedListener               `json:"listeners,omitempty"`
	Flush             hwv1alpha1.FlushPolicy         `json:"flush,omitempty"`
	ReplicaLagTimeMax time.Duration                  `json:"replicaLagTimeMax,omitempty"`
	Tiering           *tieringSettings               `json:"tiering,omitempty"`
	tlsSettings
}

func revision(rs *resolved.ReplicaSet, node Node) (string, error) {
	// Maps are encoded in key order, so the order of struct fields does not matter.
	sorted, err := convert[map[string]any](settingsOf(rs, node))
	if err != nil {
		return "", fmt.Errorf("hash the spec of pod %s: %w", PodName(rs, node.ID), err)
	}
	if pods, _ := sorted["pods"].(map[string]any); len(pods) == 0 {
		delete(sorted, "pods")
	}
	content, err := json.Marshal(sorted)
	if err != nil {
		return "", fmt.Errorf("hash the spec of pod %s: %w", PodName(rs, node.ID), err)
	}
	sum := sha256.Sum256(content)
	return revisionPrefix + hex.EncodeToString(sum[:8]), nil
}

func settingsOf(rs *resolved.ReplicaSet, node Node) nodeSettings {
	resources, _ := specifiedResources(rs, node)
	s := nodeSettings{
		Role: node.Role, Image: rs.Spec.Image, Pods: canonicalPods(rs, node), RackKey: rackKey(rs), tlsSettings: tlsSettingsOf(rs),
		Requests: canonicalQuantities(resources.Requests), Limits: canonicalQuantities(resources.Limits), Tiering: tieringSettingsOf(rs),
	}
	for name, limit := range s.Limits {
		if s.Requests[name] == limit { // A request defaults to the limit.
			delete(s.Requests, name)
		}
	}
	if node.Role.HoldsData() {
		s.Listeners = customListeners(rs, node)
		if Flush(rs) == hwv1alpha1.FlushAlways { // Brokers switch between the other policies while they run.
			s.Flush = hwv1alpha1.FlushAlways
		}
		s.ReplicaLagTimeMax, _ = hwv1alpha1.Duration(ReplicaLagTimeMax(rs)).Parse() // The schema admits only valid durations.
		dropDefault(&s.ReplicaLagTimeMax, 30*time.Second)
	} else {
		s.Pods.ReadinessGates = nil
	}
	return s
}

// canonicalQuantities gives equal quantities, such as 1Ki and 1024, the same spelling.
func canonicalQuantities(list corev1.ResourceList) map[corev1.ResourceName]string {
	texts := map[corev1.ResourceName]string{}
	for name, quantity := range list {
		texts[name] = resource.NewDecimalQuantity(*quantity.AsDec(), resource.DecimalExponent).String()
	}
	return texts
}

// canonicalPods returns podSettings without default values. It cannot drop every zero value: tolerationSeconds 0, an
// empty label value and an empty selector all differ from absent ones.
func canonicalPods(rs *resolved.ReplicaSet, node Node) hwv1alpha1.PodsSpec {
	p := podSettings(rs, node)
	dropDefault(&p.ImagePullPolicy, corev1.PullIfNotPresent)
	dropDefault(&p.ServiceAccountName, "default")
	if grace := p.TerminationGracePeriodSeconds; grace != nil && *grace == terminationGraceSeconds {
		p.TerminationGracePeriodSeconds = nil
	}
	for i := range p.Tolerations {
		dropDefault(&p.Tolerations[i].Operator, corev1.TolerationOpEqual)
	}
	slices.SortFunc(p.TopologySpread, func(a, b hwv1alpha1.TopologySpread) int { return cmp.Compare(a.TopologyKey, b.TopologyKey) })
	slices.SortFunc(p.ReadinessGates, func(a, b hwv1alpha1.ReadinessGate) int { return cmp.Compare(a.ConditionType, b.ConditionType) })
	for i := range p.TopologySpread {
		spread := &p.TopologySpread[i]
		dropDefault(&spread.WhenUnsatisfiable, corev1.ScheduleAnyway)
		if spread.MaxSkew != nil && *spread.MaxSkew == 1 {
			spread.MaxSkew = nil
		}
	}
	for _, variable := range p.Env {
		dropSourceDefaults(variable.ValueFrom)
	}
	if c := p.SecurityContext; c != nil {
		dropDefault(&c.FSGroupChangePolicy, defaultFSGroupChangePolicy(c))
		slices.Sort(c.SupplementalGroups)
		dropEmpty(&p.SecurityContext)
	}
	if a := p.Affinity; a != nil {
		dropEmpty(&a.NodeAffinity)
		dropEmpty(&a.PodAffinity)
		dropEmpty(&a.PodAntiAffinity)
		dropEmpty(&p.Affinity)
	}
	return p
}

func dropSourceDefaults(source *hwv1alpha1.EnvVarSource) {
	if source == nil {
		return
	}
	if ref := source.FieldRef; ref != nil {
		dropDefault(&ref.APIVersion, "v1")
	}
	if ref := source.ResourceFieldRef; ref != nil {
		dropDefault(&ref.ContainerName, ContainerName)
		if ref.Divisor != nil && (ref.Divisor.IsZero() || ref.Divisor.CmpInt64(1) == 0) {
			ref.Divisor = nil
		}
	}
}

func dropDefault[T comparable](field *T, value T) {
	if *field == value {
		*field = *new(T)
	}
}

// dropEmpty clears a pointer to a struct without content.
func dropEmpty[T any](field **T) {
	if *field != nil && equality.Semantic.DeepEqual(*field, new(T)) {
		*field = nil
	}
}

// convert copies a value to another type with the same JSON shape.
func convert[T any](from any) (T, error) {
	var to T
	content, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(content, &to)
	}
	return to, err
}
