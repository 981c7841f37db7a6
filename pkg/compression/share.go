package compression

import "github.com/highwater-io/highwater/pkg/membudget"

// newShare returns a copy of the node's resources, with 3/4 of the memory, in which a principal's Jobs reserve first. Its
// excess Jobs therefore queue among themselves, and another principal waits only for those that the share has admitted.
func (l *Limiter) newShare() *resources {
	return new(newResources(membudget.NewPool(membudget.PrincipalShare(l.codecs.Capacity())), cap(l.slots)))
}

// LimitToShareOf limits the Job to a principal's share. Call it before the Job reads a batch.
func (j *Job) LimitToShareOf(principal string) { j.principal = principal }

// enterShare returns the Job's share, or nil if it has none. The share exists until the matching leaveShare.
func (j *Job) enterShare() *resources {
	if j.principal == "" {
		return nil
	}
	return j.limiter.shares.Enter(j.principal)
}

func (j *Job) leaveShare() { j.limiter.shares.Leave(j.principal) }
