package cluster

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// factAcknowledger tells one node up to which fact everything was written down. Only the newest counts, and it is tried
// until the node has taken it, or has begun another incarnation, which tells again what is still to be told.
type factAcknowledger struct {
	node nodeClient
	kick chan struct{}

	mu          sync.Mutex
	incarnation ident.UUID
	upTo        int64 // 0: nothing to be said
}

func newFactAcknowledger(node nodeClient) *factAcknowledger {
	return &factAcknowledger{node: node, kick: make(chan struct{}, 1)}
}

// acknowledge has it said; it does not wait.
func (a *factAcknowledger) acknowledge(incarnation ident.UUID, upTo int64) {
	a.mu.Lock()
	a.incarnation, a.upTo = incarnation, upTo
	a.mu.Unlock()
	select {
	case a.kick <- struct{}{}:
	default:
	}
}

// run says what is to be said until ctx ends.
func (a *factAcknowledger) run(ctx context.Context) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.kick:
		case <-again:
		}
		again = nil
		if a.say(ctx) != nil {
			again = time.After(factPause)
		}
	}
}

// say sends what there is to be said. An error is worth another try.
func (a *factAcknowledger) say(ctx context.Context) error {
	a.mu.Lock()
	incarnation, upTo := a.incarnation, a.upTo
	a.mu.Unlock()
	if upTo == 0 {
		return nil
	}
	query := url.Values{"incarnation": {incarnation.String()}, "upto": {strconv.FormatInt(upTo, 10)}}
	err := a.node.send(ctx, acknowledgeRoute, query, http.NoBody, nil)
	if status, responded := errors.AsType[statusError](err); err != nil && (!responded || status.code >= http.StatusInternalServerError) {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.incarnation == incarnation && a.upTo == upTo {
		a.upTo = 0
	}
	return nil
}
