package kafkaspec

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// retarget makes a term that selects the cluster's pods select the ReplicaSet's instead.
func (c *converter) retarget(affinity field, term *hwv1alpha1.PodAffinityTerm, g nodeGroup) {
	if term.LabelSelector == nil || !c.selectsNodes(term.LabelSelector, g) {
		return
	}
	selector := fmt.Sprint(*term.LabelSelector)
	labels, pods := map[string]hwv1alpha1.LabelText{specs.LabelReplicaSet: hwv1alpha1.LabelText(c.ReplicaSet)}, "brokers"
	if g.broker && (!strings.Contains(selector, "zookeeper") || strings.Contains(selector, c.cluster+"-kafka")) {
		labels[specs.LabelServes] = "clients"
	} else {
		labels[specs.LabelRole], pods = "voter", "voters"
	}
	term.LabelSelector, term.MatchLabelKeys, term.MismatchLabelKeys = &hwv1alpha1.LabelSelector{MatchLabels: labels}, nil, nil
	affinity.note("has a term for Strimzi's pods, which now selects the ReplicaSet's %s", pods)
}

// selectsNodes reports whether a selector finds the cluster's nodes by a label that the ReplicaSet's pods will lack: one
// of Strimzi's, or one that Strimzi copies from the Kafka resource. A selector for other pods, such as Kafka Connect's,
// has another value or another label.
func (c *converter) selectsNodes(selector *hwv1alpha1.LabelSelector, g nodeGroup) (found bool) {
	values := []string{"kafka", "Kafka", "zookeeper", "true", "false", "strimzi-cluster-operator", c.cluster, "strimzi-" + c.cluster}
	for _, name := range append([]string{"kafka", "zookeeper"}, c.pools...) {
		values = append(values, name, c.cluster+"-"+name)
	}
	requirements := slices.Clone(selector.MatchExpressions)
	for key, value := range selector.MatchLabels {
		requirements = append(requirements, hwv1alpha1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []hwv1alpha1.LabelText{value}})
	}
	for _, r := range requirements {
		copied, isCopied := c.labels[r.Key]
		isStrimzis := strings.HasPrefix(r.Key, "strimzi.io/") || strings.HasPrefix(r.Key, "app.kubernetes.io/")
		templated := g.setting("template", "pod").at("metadata", "labels", r.Key).value
		isOwn := func(value hwv1alpha1.LabelText) bool {
			v := string(value)
			return copied == v || templated == v || isStrimzis && slices.Contains(values, v)
		}
		switch lost := isCopied || isStrimzis; {
		case r.Operator == metav1.LabelSelectorOpNotIn, r.Operator == metav1.LabelSelectorOpDoesNotExist:
		case !lost && templated == nil, r.Operator == metav1.LabelSelectorOpIn && !slices.ContainsFunc(r.Values, isOwn):
			return false
		case lost:
			found = true
		}
	}
	return found
}
