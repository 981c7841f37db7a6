package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// restoredOffsetsTimeout allows for a broker that reads a partition of __consumer_offsets from the bucket.
	restoredOffsetsTimeout = 2 * time.Minute
	restoredOffsetsBytes   = 64 << 20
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

func (l *live) restoredOffsetsURL(broker ident.NodeID, query url.Values) (url.URL, error) {
	address, known := l.httpAddress(broker)
	if !known {
		return url.URL{}, fmt.Errorf("broker %d has no pod", broker)
	}
	return url.URL{Host: address, Path: nodeapi.RestoredOffsetsPath, RawQuery: query.Encode()}, nil
}

func (l *live) RestoredOffsets(ctx context.Context, broker ident.NodeID, topic ident.UUID, index int32) (offsets nodeapi.RestoredOffsets, err error) {
	target, err := l.restoredOffsetsURL(broker, url.Values{"topicId": {topic.String()}, "index": {strconv.Itoa(int(index))}})
	if err != nil {
		return offsets, err
	}
	ctx, cancel := context.WithTimeout(ctx, restoredOffsetsTimeout)
	defer cancel()
	err = l.getJSON(ctx, target, restoredOffsetsBytes, &offsets)
	return offsets, err
}

func (l *live) CommitRestored(ctx context.Context, broker ident.NodeID, topic ident.UUID, offsets []nodeapi.RestoredOffset) (result nodeapi.RestoredCommit, err error) {
	target, err := l.restoredOffsetsURL(broker, url.Values{"topicId": {topic.String()}})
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
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	err = l.requestJSON(ctx, http.MethodPost, target, bytes.NewReader(body), nodeapi.MaxRestoredCommitBytes, &result)
	return result, err
}
