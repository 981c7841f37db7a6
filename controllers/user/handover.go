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
	// timers maps a Request to its handoverTimer.
	timers sync.Map
}

// handoverTimer pauses while the cluster is unreachable, so that an outage does not use up the successor's time. It is
// never reset, because a flapping quorum could then postpone the revocation indefinitely.
type handoverTimer struct {
	spent time.Duration
	// attempted is when spent was last updated, or zero while the timer is paused.
	attempted time.Time
}

// inProgress reports whether a successor can take over now, and has tried for less than deletePatience. It forgets a
// handover that has ended.
func (h *handovers) inProgress(request Request, o *observed) bool {
	if len(o.users) == 0 || len(o.predecessors()) == 0 {
		h.timers.Delete(request)
		return false
	}
	stored, _ := h.timers.Load(request)
	timer, _ := stored.(handoverTimer)
	if !timer.attempted.IsZero() {
		timer = handoverTimer{spent: timer.spent + o.now.Sub(timer.attempted)}
	}
	if o.reachable() {
		timer.attempted = o.now
	}
	h.timers.Store(request, timer)
	return o.reachable() && timer.spent < deletePatience
}
