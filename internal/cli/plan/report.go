package plan

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// ChangeReport is the output of plan -f, and of the dry runs of restart and rebalance.
type ChangeReport struct {
	// Blocked is true if an object is rejected, a plan has a blocker, a check could not run, or a promotion may lock out clients.
	Blocked bool `json:"blocked"`
	// Losses are the records, durability and access that the change gives up, in the order of forecast.SortLosses.
	Losses  []forecast.Notice `json:"losses"`
	Objects []Object          `json:"objects"`
	Plans   []*forecast.Plan  `json:"plans"`
}

// Result is what applying a manifest would do to its object.
type Result string

// The results. A manifest of another API group is Skipped.
const (
	Created    Result = "Created"
	Configured Result = "Configured"
	Unchanged  Result = "Unchanged"
	Rejected   Result = "Rejected"
	Skipped    Result = "Skipped"
)

// Object is one manifest of the input.
type Object struct {
	APIVersion string        `json:"apiVersion"`
	Kind       string        `json:"kind"`
	Namespace  string        `json:"namespace,omitempty"`
	Name       string        `json:"name"`
	Result     Result        `json:"result"`
	Changes    []FieldChange `json:"changes,omitempty"`
	// Message is the API server's reason for a rejection.
	Message string `json:"message,omitempty"`
}

// FieldChange is a field with its stored and its new value. A value is nil if the field is unset.
type FieldChange struct {
	Path string `json:"path"`
	From any    `json:"from"`
	To   any    `json:"to"`
}

// setChanges compares the specs, labels and annotations of two versions of the object.
func (o *Object) setChanges(before, after map[string]any) {
	o.Result = Unchanged
	for path, fields := range map[string][]string{"spec": {"spec"}, "metadata.labels": {"metadata", "labels"}, "metadata.annotations": {"metadata", "annotations"}} {
		from, _, _ := unstructured.NestedFieldNoCopy(before, fields...)
		to, _, _ := unstructured.NestedFieldNoCopy(after, fields...)
		o.Changes = append(o.Changes, diff(path, from, to)...)
	}
	slices.SortFunc(o.Changes, func(a, b FieldChange) int { return strings.Compare(a.Path, b.Path) })
	if len(o.Changes) > 0 {
		o.Result = Configured
	}
}

// switches are the objects whose presence turns a feature on, whatever their fields.
var switches = []string{"spec.tls", "spec.authorization", "spec.networkPolicy"}

// diff returns the leaves that differ. A list is a leaf, and so is a switch that is added or removed.
func diff(path string, from, to any) (changes []FieldChange) {
	fromMap, _ := from.(map[string]any)
	toMap, _ := to.(map[string]any)
	if fromMap == nil && toMap == nil || (from == nil || to == nil) && slices.Contains(switches, path) {
		if reflect.DeepEqual(from, to) {
			return nil
		}
		return []FieldChange{{path, from, to}}
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(fromMap)), maps.Keys(toMap))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if key != corev1.LastAppliedConfigAnnotation {
			changes = append(changes, diff(path+"."+key, fromMap[key], toMap[key])...)
		}
	}
	return changes
}

// LossReport is the output of plan --lose.
type LossReport struct {
	Namespace  string `json:"namespace"`
	ReplicaSet string `json:"replicaSet"`
	// Nodes are the lost nodes.
	Nodes []Node `json:"nodes"`
	forecast.Loss
}

// Node is a broker or voter, and where it runs.
type Node struct {
	ID   int32  `json:"id"`
	Pod  string `json:"pod,omitempty"`
	Host string `json:"kubernetesNode,omitempty"`
	// Zones has the node's rack and its host's zone.
	Zones []string `json:"zones,omitempty"`
	// zoneUnknown means that the user may not read the host's labels, and that nothing else shows them.
	zoneUnknown bool
}
