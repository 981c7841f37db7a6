package findings

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
)

// Problem keeps the ReplicaSet from being ready. Unless its reason is Starting, it needs an administrator.
type Problem struct {
	Reason  string
	Message string
}

// AddProblem makes the Ready condition False.
func (l *Log) AddProblem(reason, format string, args ...any) {
	l.Problems = append(l.Problems, Problem{reason, fmt.Sprintf(format, args...)})
}

// FirstProblem returns the most urgent reason and all messages with that reason.
func (l *Log) FirstProblem() (reason, message string, ok bool) {
	if len(l.Problems) == 0 {
		return "", "", false
	}
	// A problem that needs an administrator takes precedence over a wait.
	urgent := slices.IndexFunc(l.Problems, func(one Problem) bool { return one.Reason != hwv1alpha1.ReasonStarting })
	reason = l.Problems[max(urgent, 0)].Reason
	var messages []string
	for _, one := range l.Problems {
		if one.Reason == reason {
			messages = append(messages, one.Message)
		}
	}
	return reason, strings.Join(messages, "; "), true
}

// AwaitDeletion reports an object of an earlier ReplicaSet that still occupies a child's name.
func (l *Log) AwaitDeletion(object client.Object) {
	l.AddProblem(hwv1alpha1.ReasonStarting, "waiting for Kubernetes to delete the previous %s %s", apiview.Kind(object), object.GetName())
}

// NameTaken reports an unrelated object that has a child's name.
func (l *Log) NameTaken(object client.Object) {
	l.AddProblem(hwv1alpha1.ReasonNameTaken, "%s %s exists and does not belong to this ReplicaSet: give one of them another name or namespace",
		apiview.Kind(object), object.GetName())
}

// HasProblem reports whether a problem with the reason was added.
func (l *Log) HasProblem(reason string) bool {
	return slices.ContainsFunc(l.Problems, func(p Problem) bool { return p.Reason == reason })
}
