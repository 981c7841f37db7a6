package kafkaapi

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
)

// producerIDs allocates producer ids from the blocks that the controller assigns to this broker (KIP-730).
type producerIDs struct {
	// askBlock gets the next block of ids.
	askBlock  func(ctx context.Context) (first int64, n int32, err error)
	allocated allocatedIDs
	skipping  atomic.Bool

	mu        sync.Mutex
	next, end int64         // what is left of the block
	asking    *blockRequest // in flight, or nil
}

// blockRequest is a request for a block, which all concurrent callers share.
type blockRequest struct {
	done chan struct{}
	err  error
}

func newProducerIDs(cluster ident.UUID, broker ident.NodeID, epoch func() int64, controller *ctrlclient.Client) *producerIDs {
	p := &producerIDs{askBlock: func(ctx context.Context) (int64, int32, error) {
		return allocateBlock(ctx, controller, broker, epoch())
	}}
	p.allocated.first = ident.FirstProducerID(cluster.String())
	p.allocated.skipBlock = p.skipBlock
	return p
}

// allocate returns a new id. At most one request for a block is in flight. Other callers wait for it and share its
// failure, so none waits longer than one request takes.
func (p *producerIDs) allocate(ctx context.Context) (int64, error) {
	for {
		id, asking := p.take(1)
		if asking == nil {
			return id, nil
		}
		if err := asking.wait(ctx); err != nil {
			return -1, err
		}
	}
}

// take uses up 0 or 1 ids. If the block has none left, it returns the request for the next block instead.
func (p *producerIDs) take(n int64) (int64, *blockRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next < p.end {
		p.next += n
		return p.next - n, nil
	}
	if p.asking == nil {
		p.asking = &blockRequest{done: make(chan struct{})}
		go p.fetchBlock(p.asking)
	}
	return -1, p.asking
}

func (r *blockRequest) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.done:
		return r.err
	}
}

// prepare waits briefly for a block if no id is left, because a transaction coordinator cannot wait. It ignores a failure: an
// existing transactional id usually needs no new producer id.
func (p *producerIDs) prepare(ctx context.Context) {
	if _, asking := p.take(0); asking != nil {
		ctx, cancel := context.WithTimeout(ctx, producerIDWait)
		defer cancel()
		_ = asking.wait(ctx)
	}
}

// fetchBlock outlives its first caller, because others may wait too. The controller client limits its duration.
func (p *producerIDs) fetchBlock(r *blockRequest) {
	first, n, err := p.askBlock(context.Background())
	if err == nil && n <= 0 {
		err = errors.New("the controller returned an empty block of producer ids")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.next, p.end = first, first+int64(n)
		p.allocated.advance(p.end)
	}
	p.asking, r.err = nil, err
	close(r.done)
}

// skipBlock allocates a block and discards it, unless it is already doing so. The ids are not handed out because an earlier
// release's controller may return the very id that a foreign producer is waiting to use.
func (p *producerIDs) skipBlock() {
	if !p.skipping.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer p.skipping.Store(false)
		if first, n, err := p.askBlock(context.Background()); err == nil {
			p.allocated.advance(first + int64(n))
		}
	}()
}

func allocateBlock(ctx context.Context, controller *ctrlclient.Client, broker ident.NodeID, epoch int64) (int64, int32, error) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = int32(broker), epoch
	answer, err := controller.Request(ctx, ctrlclient.LaneProducerIDs, req)
	if err != nil {
		return 0, 0, err
	}
	resp, ok := answer.(*kmsg.AllocateProducerIDsResponse)
	if !ok {
		return 0, 0, errors.New("unexpected response type for AllocateProducerIds")
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return 0, 0, err
	}
	return resp.ProducerIDStart, resp.ProducerIDLen, nil
}

// initProducerID serves InitProducerId. A producer without a transactional id always gets a new producer id.
func (h *transactionHandler) initProducerID(req *wire.Request) {
	body := req.Body.(*kmsg.InitProducerIDRequest)
	if body.TransactionalID != nil {
		h.initTransactions(req, body)
		return
	}
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if (body.ProducerID == -1) != (body.ProducerEpoch == -1) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		req.Reply(resp)
		return
	}
	go func() {
		id, err := h.producerIDs.allocate(req.Context())
		if err != nil {
			h.logger.Info("failed to allocate a producer id", "error", err)
			resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		} else {
			resp.ProducerID, resp.ProducerEpoch = id, 0
		}
		req.Reply(resp)
	}()
}
