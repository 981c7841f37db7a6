package audit

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// maxDetailBytes limits the details of one request. Further ones are only counted.
	maxDetailBytes = 256 << 10
	// maxKeyBytes limits a name in a map's key, because a request can have a long name with many partitions.
	maxKeyBytes = 1024
)

// resource is what a change applies to. Its kind is in Kafka's notation for ACLs.
type resource struct{ kind, name string }

func topic(name string) resource { return resource{"TOPIC", name} }
func group(id string) resource   { return resource{"GROUP", id} }

var cluster = resource{"CLUSTER", wire.ClusterResource.Name}

func clipped(name string) string { return name[:min(len(name), maxKeyBytes)] }

// result is a resource and an error code.
type result struct {
	resource
	code int16
}

// change is the entries of a request that have the same result.
type change struct {
	result
	// budget has the bytes that remain for the request's details. It is nil for a rejected change, which has none.
	budget         *int
	details        []string
	omittedDetails int
	// offsets is set for a commit. The trail turns them into details if it writes a line.
	offsets map[partition]int64
	// deletes is set if the change destroys data.
	deletes nodeapi.Deleted
}

// detail formats only what will be logged, so a request's cost is linear in its size.
func (c *change) detail(format string, args ...any) {
	switch {
	case c.budget == nil:
	case *c.budget <= 0:
		c.omittedDetails++
	default:
		text := shortened(fmt.Sprintf(format, args...), maxTextBytes)
		c.details = append(c.details, text)
		*c.budget -= len(text) + len(detailSeparator)
	}
}

// changes are those of one request, in the order of its response.
type changes struct {
	list     []*change
	byResult map[result]*change
	// effective has each resource's change that was or may have been applied.
	effective map[resource]*change
	budget    int
}

func newChanges() *changes {
	return &changes{byResult: map[result]*change{}, effective: map[resource]*change{}, budget: maxDetailBytes}
}

// add records an entry of a response and returns its change. It drops denials, which the authorizer has recorded.
func (c *changes) add(on resource, code int16) *change {
	switch code {
	case kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code:
		return &change{}
	}
	on.name = clipped(on.name)
	key := result{on, code}
	merged := c.byResult[key]
	if merged == nil {
		merged = &change{result: key}
		c.byResult[key], c.list = merged, append(c.list, merged)
		if outcomeOf(code) != outcomeRejected {
			merged.budget, c.effective[on] = &c.budget, merged
		}
	}
	return merged
}

// of returns the change that takes the details of a request's entry. Call it after adding the response's entries.
func (c *changes) of(on resource) *change {
	if found := c.effective[resource{on.kind, clipped(on.name)}]; found != nil {
		return found
	}
	return &change{}
}

// failed records the top-level error of a response, and reports whether there is one.
func (c *changes) failed(on resource, code int16) bool {
	if code != 0 {
		c.add(on, code)
	}
	return code != 0
}

func outcomeOf(code int16) string {
	switch code {
	case 0:
		return outcomeApplied
	// A handler also responds with these if it has written the change, and cannot confirm that it is committed.
	case kerr.RequestTimedOut.Code, kerr.NotController.Code, kerr.NotEnoughReplicasAfterAppend.Code, kerr.KafkaStorageError.Code, kerr.UnknownServerError.Code:
		return outcomeUnknown
	}
	if isMisdirected(code) {
		return outcomeUnknown
	}
	return outcomeRejected
}

// isMisdirected reports whether a code usually precedes any write, because the request has reached the wrong or a busy
// broker. A leader that resigns after its write responds with the same codes.
func isMisdirected(code int16) bool {
	return code == kerr.NotLeaderForPartition.Code || code == kerr.NotCoordinator.Code || code == kerr.CoordinatorNotAvailable.Code
}
