package gate

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"
)

// Verdict permits the deletion of specific pods, or names what prevents it. The zero value permits nothing.
type Verdict struct {
	pods     []types.UID
	obstacle string
}

// Allowed reports whether the nodes may be stopped.
func (v Verdict) Allowed() bool { return len(v.pods) > 0 }

// Permits reports whether the verdict covers this pod. It does not cover a later pod of the same node.
func (v Verdict) Permits(pod types.UID) bool { return pod != "" && slices.Contains(v.pods, pod) }

// Obstacle names the partition, voter or volume that prevents the stop. It is empty if the stop is allowed.
func (v Verdict) Obstacle() string { return v.obstacle }

func deny(format string, args ...any) Verdict { return Verdict{obstacle: fmt.Sprintf(format, args...)} }
