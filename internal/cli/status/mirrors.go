package status

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func mirrors(o *observed) (all []Mirror) {
	for i := range o.mirrors {
		m := &o.mirrors[i]
		c := meta.FindStatusCondition(m.Status.Conditions, hwv1alpha1.MirrorCaughtUp)
		switch accepted := meta.FindStatusCondition(m.Status.Conditions, hwv1alpha1.MirrorAccepted); {
		case c == nil || m.Status.ObservedGeneration < m.Generation:
			c = &metav1.Condition{Reason: hwv1alpha1.ReasonPending, Message: "the operator has not reported on the current spec"}
		case c.Status != metav1.ConditionTrue && accepted != nil && accepted.Status == metav1.ConditionFalse:
			c = accepted
		}
		all = append(all, Mirror{Name: m.Name, CaughtUp: c.Status == metav1.ConditionTrue, Reason: c.Reason, Message: c.Message})
	}
	return all
}

func mirrorSummary(all []Mirror) string {
	var parts []string
	for _, m := range all {
		parts = append(parts, fmt.Sprintf("%s (%s)", m.Name, m.Reason))
	}
	return strings.Join(parts, ", ")
}

func mirrorsBehind(all []Mirror) (items []string) {
	for _, m := range all {
		if !m.CaughtUp {
			items = append(items, strings.TrimSuffix(fmt.Sprintf("Mirror %s (%s): %s", m.Name, m.Reason, m.Message), ": "))
		}
	}
	return items
}
