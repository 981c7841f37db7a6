package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// GroupRestorer has the calls that restore the group offsets of a restored topic.
type GroupRestorer interface {
	// RestoredOffsets has a broker read one partition of the source's __consumer_offsets. It can take minutes.
	RestoredOffsets(ctx context.Context, broker ident.NodeID, topic ident.UUID, index int32) (nodeapi.RestoredOffsets, error)
	// CommitRestored commits those of one group's offsets for whose partitions it has none.
	CommitRestored(ctx context.Context, broker ident.NodeID, topic ident.UUID, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error)
}

// FitsCommit reports whether CommitRestored can send an offset. The ID of its group or its metadata can be too large.
func FitsCommit(offset nodeapi.RestoredOffset) bool {
	body, err := json.Marshal(nodeapi.RestoredOffsets{Offsets: []nodeapi.RestoredOffset{offset}})
	return err == nil && len(body) <= nodeapi.MaxRestoredCommitBytes
}

func (l *live) RestoredOffsets(ctx context.Context, broker ident.NodeID, topic ident.UUID, index int32) (offsets nodeapi.RestoredOffsets, err error) {
	n, err := l.node(broker)
	if err == nil {
		err = n.get(ctx, restoredOffsetsRoute, url.Values{"topicId": {topic.String()}, "index": {strconv.Itoa(int(index))}}, &offsets)
	}
	return offsets, err
}

func (l *live) CommitRestored(ctx context.Context, broker ident.NodeID, topic ident.UUID, offsets []nodeapi.RestoredOffset) (result nodeapi.RestoredCommit, err error) {
	n, err := l.node(broker)
	if err != nil {
		return result, err
	}
	body, err := json.Marshal(nodeapi.RestoredOffsets{Offsets: offsets})
	if err != nil {
		return result, err
	}
	if half := len(offsets) / 2; len(body) > nodeapi.MaxRestoredCommitBytes && half > 0 {
		first, err := l.CommitRestored(ctx, broker, topic, offsets[:half])
		if err != nil || first.Coordinator != nil || first.Active || first.Incompatible {
			return first, err
		}
		result, err = l.CommitRestored(ctx, broker, topic, offsets[half:])
		result.Differs = result.Differs || first.Differs
		return result, err
	}
	err = n.send(ctx, commitRestoredRoute, url.Values{"topicId": {topic.String()}}, bytes.NewReader(body), &result)
	return result, err
}
