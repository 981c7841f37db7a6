package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/go-logr/logr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// factWait is how long a node holds a request for facts open when it has none.
	factWait = 20 * time.Second
	// factPause is how long a reader leaves a node alone that did not answer.
	factPause = time.Second
	// maxFactPage bounds one answer; a node keeps some thousand facts of a few hundred bytes.
	maxFactPage = 16 << 20
)

// factReader follows the numbered facts of one node.
type factReader struct {
	address string
	client  *http.Client
	log     logr.Logger
	// began is told of each incarnation of the node before its facts are taken.
	began func(incarnation ident.UUID)
	// opened is told of the directory that the node has, with each answer.
	opened func(directory ident.UUID)
	// defaults, if set, receives the node's startup settings from each response.
	defaults func(nodeapi.Defaults)
	// compaction, if set, receives the node's compaction problems from each response.
	compaction func([]nodeapi.CompactionProblem)
	// transactions, if set, receives the node's overdue transactions from each response.
	transactions func([]nodeapi.OverdueTransaction)
	// queues, if set, receives the node's blocked queues from each response.
	queues func([]nodeapi.BlockedQueue)
	// full, if set, receives the node's full partitions from each response.
	full func([]nodeapi.FullPartition)
	// oidc, if set, receives the node's problems with OIDC providers from each response.
	oidc func([]nodeapi.OIDCProblem)
	// throttle, if set, receives the node's reassignment throttle from each response.
	throttle func(bytesPerSecond *int64)
	// take is given the new facts of an answer together.
	take func(incarnation ident.UUID, facts []nodeapi.Fact)
	// settled is told of what the node has still to delete, after the facts of each answer.
	settled func(asOf ident.Offset, left []nodeapi.Leftover)

	incarnation ident.UUID
	after       int64
}

// newFactClient returns a client that finds nodes by the host table. secure decides on TLS for each connection, so the
// scheme of a URL is always http.
func newFactClient(hosts *wire.HostTable, secure func(context.Context, net.Conn, string) (net.Conn, error)) *http.Client {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	return &http.Client{
		Timeout: factWait + 10*time.Second,
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dialer.DialContext(ctx, network, hosts.Dial(address))
				if err != nil {
					return nil, err
				}
				return secure(ctx, conn, address)
			},
			MaxIdleConnsPerHost: 1,
			IdleConnTimeout:     2 * factWait,
		},
	}
}

// run reads until ctx ends. A node that can't be reached is tried again: facts may be missed, never waited for.
func (r *factReader) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := r.read(ctx); err != nil && ctx.Err() == nil {
			r.log.V(1).Info("failed to read node events", "address", r.address, "error", err.Error())
			select {
			case <-ctx.Done():
			case <-time.After(factPause):
			}
		}
	}
}

// read asks once for what comes after the last fact.
func (r *factReader) read(ctx context.Context) error {
	wait := factWait
	if r.incarnation.IsZero() {
		wait = 0 // who it is comes first
	}
	query := url.Values{"after": {strconv.FormatInt(r.after, 10)}, "wait": {wait.String()}}
	if !r.incarnation.IsZero() {
		query.Set("incarnation", r.incarnation.String()) // a node of another one answers at once
	}
	where := url.URL{Scheme: "http", Host: r.address, Path: "/facts", RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, where.String(), http.NoBody)
	if err != nil {
		return err
	}
	response, err := r.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", where.String(), response.Status)
	}
	var page nodeapi.FactPage
	if err := json.NewDecoder(io.LimitReader(response.Body, maxFactPage)).Decode(&page); err != nil {
		return fmt.Errorf("read node events from %s: %w", r.address, err)
	}
	if r.defaults != nil {
		r.defaults(page.Defaults)
	}
	if r.compaction != nil {
		r.compaction(page.Compaction)
	}
	if r.transactions != nil {
		r.transactions(page.Transactions)
	}
	if r.queues != nil {
		r.queues(page.Queues)
	}
	if r.full != nil {
		r.full(page.Full)
	}
	if r.oidc != nil {
		r.oidc(page.OIDC)
	}
	if r.throttle != nil {
		r.throttle(page.Throttle)
	}
	if page.Incarnation != r.incarnation {
		// Another process counts from one again. What it sent in answer to the old number may begin later.
		restarted := !r.incarnation.IsZero() && r.after > 0
		r.incarnation, r.after = page.Incarnation, 0
		r.began(page.Incarnation)
		if restarted {
			r.opened(page.DirectoryID)
			return nil
		}
	}
	r.opened(page.DirectoryID)
	if facts := slices.DeleteFunc(page.Facts, func(f nodeapi.Fact) bool { return f.Seq <= r.after }); len(facts) > 0 {
		r.after = facts[len(facts)-1].Seq
		r.take(page.Incarnation, facts)
	}
	r.settled(page.MetadataOffset, page.Leftovers)
	return nil
}
