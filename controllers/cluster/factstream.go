package cluster

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// factWait is how long a node delays its response while it has no new events.
	factWait = 20 * time.Second
	// factPause is the time before a failed request is repeated.
	factPause = time.Second
)

// factReader follows the numbered events of one node. For each response it calls its functions in the order below.
type factReader struct {
	node nodeClient
	// report receives the node's current state.
	report func(nodeapi.Report)
	// began is called once for each incarnation of the node.
	began func(incarnation ident.UUID)
	// opened receives the id of the node's directory.
	opened func(directory ident.UUID)
	// take receives the new events, if there are any.
	take func(incarnation ident.UUID, facts []nodeapi.Fact)
	// settled receives the replicas that the node has yet to delete.
	settled func(asOf ident.Offset, left []nodeapi.Leftover)

	incarnation ident.UUID
	// after is the number of the last event that take has received.
	after int64
}

// run reads until ctx ends. A node does not wait for its reader, so events can be missed while it is unreachable.
func (r *factReader) run(ctx context.Context) {
	for ctx.Err() == nil {
		if r.read(ctx) != nil {
			select {
			case <-ctx.Done():
			case <-time.After(factPause):
			}
		}
	}
}

// read sends one request.
func (r *factReader) read(ctx context.Context) error {
	// The response is immediate unless the request names the node's current incarnation.
	query := url.Values{"after": {strconv.FormatInt(r.after, 10)}, "wait": {"0s"}}
	if !r.incarnation.IsZero() {
		query.Set("incarnation", r.incarnation.String())
		query.Set("wait", factWait.String())
	}
	var page nodeapi.FactPage
	if err := r.node.get(ctx, factsRoute, query, &page); err != nil {
		return err
	}
	r.report(page.Report)
	// A new process numbers its events from 1, so a response to the old number lacks the first ones.
	incomplete := page.Incarnation != r.incarnation && r.after > 0
	if page.Incarnation != r.incarnation {
		r.incarnation, r.after = page.Incarnation, 0
		r.began(page.Incarnation)
	}
	r.opened(page.DirectoryID)
	if incomplete {
		return nil
	}
	if facts := slices.DeleteFunc(page.Facts, func(f nodeapi.Fact) bool { return f.Seq <= r.after }); len(facts) > 0 {
		r.after = facts[len(facts)-1].Seq
		r.take(page.Incarnation, facts)
	}
	r.settled(page.MetadataOffset, page.Leftovers)
	return nil
}
