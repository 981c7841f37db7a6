//go:build ignore

package replicaset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// problem is something that keeps the set from being ready and that somebody has to do away with.
type problem struct {
	reason  string
	message string
}

// problems collects what a pass met.
type problems struct {
	all []problem
	// namespaceTerminating says that the API server makes nothing any more in this namespace.
	namespaceTerminating bool
	// skipped describes spec fields that are not in force. They do not affect readiness.
	skipped []string
	// rejected are the writes that this reconciliation could not perform, and backoff those of the previous one.
	rejected []rejection
	backoff  map[write]rejection
	now      time.Time
}

func (p *problems) add(reason, format string, args ...any) {
	p.all = append(p.all, problem{reason, fmt.Sprintf(format, args...)})
}

// first returns the reason that goes before the others and all messages of that reason.
func (p *problems) first() (reason, message string, ok bool) {
	if len(p.all) == 0 {
		return "", "", false
	}
	// A problem that needs an administrator takes precedence over a wait.
	urgent := slices.IndexFunc(p.all, func(one problem) bool { return one.reason != hwv1alpha1.ReasonStarting })
	reason = p.all[max(urgent, 0)].reason
	var messages []string
	for _, one := range p.all {
		if one.reason == reason {
			messages = append(messages, one.message)
		}
	}
	return reason, strings.Join(messages, "; "), true
}

func (p *problems) skip(format string, args ...any) {
	p.skipped = append(p.skipped, fmt.Sprintf(format, args...))
}

func (p *problems) awaitDeletion(object client.Object) {
	p.add(hwv1alpha1.ReasonStarting, "waiting for Kubernetes to delete the previous %s %s", kindOf(object), object.GetName())
}

func (p *problems) nameTaken(object client.Object) {
	p.add(hwv1alpha1.ReasonNameTaken, "%s %s exists and does not belong to this ReplicaSet: give one of them another name or namespace",
		kindOf(object), object.GetName())
}

func sortedIDs[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
