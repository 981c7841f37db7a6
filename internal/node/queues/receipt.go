package queues

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/share"
)

// Receipt is the outcome of the acknowledgements in one partition.
type Receipt struct {
	err       error
	partition *partition
	sequence  share.Sequence
}

var (
	errLocksLost = fmt.Errorf("%w: the locks have ended with a leader change or a reset of the group's offsets; "+
		"the records will be delivered again", kerr.InvalidRecordState)
	// The locks have ended, so a client that retried would only fail the acknowledgements that it sends with these.
	errNotStored = fmt.Errorf("%w: the group's coordinator has not stored the acknowledgements yet, so the records "+
		"may be delivered again; see the conditions of the Topic", kerr.InvalidRecordState)
)

// Rejected returns the receipt of acknowledgements that were not applied.
func Rejected(err error) Receipt { return Receipt{err: err} }

// Wait returns nil once the acknowledgements are stored. An error wraps a *kerr.Error.
func (r Receipt) Wait(deadline time.Time) error {
	if r.err != nil || r.partition == nil {
		return r.err
	}
	timeout := time.NewTimer(time.Until(deadline))
	defer timeout.Stop()
	for p := r.partition; ; {
		p.mu.Lock()
		stored, closed, progress := p.core.IsStored(r.sequence), p.closed, p.progress
		p.mu.Unlock()
		switch {
		case stored:
			return nil
		case errors.Is(closed, errReload):
			return errLocksLost
		case closed != nil:
			return closed
		}
		select {
		case <-progress:
		case <-timeout.C:
			return errNotStored
		}
	}
}
