package compression

import "github.com/highwater-io/highwater/internal/membudget"

// share is a copy of the node's resources, with 3/4 of the memory, in which a principal's Jobs reserve first. Its excess
// Jobs therefore queue among themselves, and another principal waits only for those that the share has admitted.
type share struct {
	resources
	users int // reservations and waiters; guarded by the Limiter's mutex
}

// LimitToShareOf limits the Job to a principal's share. Call it before the Job reads a batch.
func (j *Job) LimitToShareOf(principal string) { j.principal = principal }

// enterShare returns the Job's share, or nil if it has none. The share exists until the matching leaveShare.
func (j *Job) enterShare() *share {
	if j.principal == "" {
		return nil
	}
	l := j.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shares[j.principal]
	if s == nil {
		s = &share{resources: newResources(membudget.NewPool(membudget.PrincipalShare(l.codecs.Capacity())), cap(l.slots))}
		l.shares[j.principal] = s
	}
	s.users++
	return s
}

func (j *Job) leaveShare(s *share) {
	j.limiter.mu.Lock()
	defer j.limiter.mu.Unlock()
	if s.users--; s.users == 0 {
		delete(j.limiter.shares, j.principal)
	}
}
