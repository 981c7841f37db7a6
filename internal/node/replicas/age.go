package replicas

import (
	"errors"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Age is the lag in time of an offset; see nodeapi.Ages.
type Age struct {
	Duration time.Duration
	// Gap is set if the age is unknown.
	Gap nodeapi.AgeGap
	// Loading is set while the record is being read from the bucket. It is closed when it is worth asking again.
	Loading <-chan struct{}
}

// AgeAt returns the age of the first record that a group has yet to process, with the isolation level that
// nodeapi.Tail.End assumes. It may read the disk, but never waits for the bucket.
func (r *Replica) AgeAt(at nodeapi.Cursor, job *compression.Job) Age {
	var l *log.Log
	var epoch ident.Epoch
	var localStart ident.Offset
	q := log.RecordSearch{Job: job, AsOwner: r.ifOpen}
	r.ifOpen(func() {
		p := r.partition
		l, epoch, localStart = p.Log(), p.Core().LeaderEpoch(), p.Log().StartOffset()
		q.From, q.Below = max(ident.Offset(at.Offset), p.StartOffset()), p.LastStableOffset()
		if q.Committed = !at.Uncommitted && q.From <= q.Below; !q.Committed {
			q.Below = p.Core().HighWatermark()
		}
	})
	if l == nil {
		return Age{Gap: nodeapi.AgeUnreadable}
	}
	for q.From < min(localStart, q.Below) {
		remote, loading := r.services.remoteRecords.find(remoteOffset{remoteLog{r.id, epoch}, q.From, q.Committed})
		switch {
		case remote == nil:
			return Age{Gap: nodeapi.AgeInBucket, Loading: loading}
		case remote.found:
			return r.ageOf(remote.timestamp)
		}
		q.From = remote.end
	}
	if q.From >= q.Below {
		return Age{}
	}
	timestamp, found, err := l.NextTimestamp(q)
	if _, corrupt := errors.AsType[*log.CorruptError](err); corrupt {
		r.suspect(err)
	}
	switch {
	case errors.Is(err, log.ErrSearchLimit), errors.Is(err, compression.ErrBusy):
		return Age{Gap: nodeapi.AgeBeyondLimit}
	case err != nil:
		return Age{Gap: nodeapi.AgeUnreadable}
	case !found:
		return Age{}
	}
	return r.ageOf(timestamp)
}

func (r *Replica) ageOf(timestampMs int64) Age {
	age, known := nodeapi.RecordAge(timestampMs, r.env.Clock.WallMillis())
	if !known {
		return Age{Gap: nodeapi.AgeWithoutTimestamp}
	}
	return Age{Duration: age}
}
