package user

import (
	"slices"
	"sync"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// predecessors returns the holders of grants that are deleted or missing. planApply removes such a grant only after it has
// replaced the credentials, so theirs may still be in force, even if a successor has a grant too.
func (o *observed) predecessors() []holder {
	return slices.DeleteFunc(slices.Clone(o.stored.holders), func(h holder) bool {
		return slices.ContainsFunc(o.users, func(u *hwv1alpha1.User) bool { return u.UID == h.uid })
	})
}

// handovers times the handovers of principals. It cannot use deletion timestamps, because a predecessor may no longer
// exist. It is safe for concurrent use, and the zero value is ready.
type handovers struct {
	// starts maps a Request to the time of its first attempt.
	starts sync.Map
}

// inProgress reports whether a successor can take over now, and is still within deletePatience of its first attempt. It
// forgets a handover that has ended.
func (h *handovers) inProgress(request Request, o *observed) bool {
	if len(o.users) == 0 || len(o.predecessors()) == 0 {
		h.starts.Delete(request)
		return false
	}
	if !o.reachable() {
		return false
	}
	start, _ := h.starts.LoadOrStore(request, o.now)
	return o.now.Sub(start.(time.Time)) < deletePatience
}
