package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// AppendAsMirror is AppendAsFollower for a leader that copies another cluster's log. The batches keep their offsets and
// timestamps, and get the leader's epoch in place. They must have passed batch.ValidateStored.
func (l *Log) AppendAsMirror(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	for rest := batches; len(rest) > 0; {
		one, after, _, err := batch.Next(rest)
		if err != nil {
			return AppendInfo{}, err
		}
		batch.SetLeaderEpoch(one, epoch)
		rest = after
	}
	if err := l.lowerEpoch(epoch); err != nil {
		return AppendInfo{}, err
	}
	return l.AppendAsFollower(batches)
}
