package relaying

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

// ErrDownload is wrapped by the error of a response whose records the store did not return. The leader is not at fault.
var ErrDownload = errors.New("download of relayed records failed")

// Inbox downloads the records of one connection's responses concurrently, and delivers the responses in their order.
type Inbox struct {
	service *Service
	// last is closed once the latest response is delivered.
	last atomic.Pointer[chan struct{}]
	// downloaded is when all downloads up to the current turn had ended.
	downloaded ident.Instant
}

// NewInbox returns an empty inbox.
func (s *Service) NewInbox() *Inbox { return &Inbox{service: s} }

// Before returns the handler for a Fetch request that is about to be sent, and whose complete response goes to deliver. An
// error of the connection is not ordered, because it ends the session.
func (in *Inbox) Before(deliver wire.ResponseHandler) wire.ResponseHandler {
	sent := in.service.o.Clock.Now()
	return func(response kmsg.Response, err error) {
		if err != nil {
			deliver(nil, err)
			return
		}
		in.receive(sent, response.(*kmsg.FetchResponse), deliver)
	}
}

// receive runs on the connection's goroutine. Responses therefore get their memory in the order of their delivery, and none
// waits for a later one.
func (in *Inbox) receive(sent ident.Instant, response *kmsg.FetchResponse, deliver wire.ResponseHandler) {
	reference, relayed := fetchstream.ReferenceOf(&response.UnknownTags)
	if !relayed {
		in.receiveDirect(response, deliver)
		return
	}
	d, err := in.service.reserve(reference)
	if err != nil {
		deliver(nil, fmt.Errorf("%w: %w", ErrDownload, err))
		return
	}
	detach(response, nil)
	awaitTurn, endTurn := in.nextTurn()
	go func() {
		defer endTurn()
		defer d.release()
		err := d.fill(response)
		filled := in.service.o.Clock.Now()
		awaitTurn()
		if err != nil {
			deliver(nil, fmt.Errorf("%w: %w", ErrDownload, err))
			return
		}
		in.measure(d.leader, sent, filled, response)
		deliver(response, nil)
	}()
}

// measure records how long the relay has delayed a response: from its round, until which the leader held the request, to the end
// of its download and of all earlier ones. That includes the uploads, but not this broker's appends. It is the response's turn.
func (in *Inbox) measure(leader ident.NodeID, sent, filled ident.Instant, response *kmsg.FetchResponse) {
	in.downloaded = max(in.downloaded, filled)
	if held, ok := fetchstream.Held(&response.UnknownTags); ok {
		in.service.govern(&in.service.downloads, func(g *relay.Governor) { g.Delivered(leader, sent.Add(held), in.downloaded) })
	}
}

// receiveDirect copies a response that has its records, so that it does not delay the next download. It never waits for memory,
// which hanging downloads may hold: without any, the response waits for its turn in the connection's buffer.
func (in *Inbox) receiveDirect(response *kmsg.FetchResponse, deliver wire.ResponseHandler) {
	s, size := in.service, int(recordBytes(response))
	s.metrics.direct.Add(float64(size))
	awaitTurn, endTurn := in.nextTurn()
	deliverInTurn := func() {
		defer endTurn()
		awaitTurn()
		deliver(response, nil)
	}
	if size == 0 {
		detach(response, nil)
		go deliverInTurn()
		return
	}
	memory := int64(buffer.Capacity(size))
	if !s.memory.TryAcquire(memory) {
		deliverInTurn()
		return
	}
	records := buffer.Get(size)
	detach(response, records.B)
	go func() {
		defer s.memory.Release(memory)
		defer records.Release()
		deliverInTurn()
	}()
}

// nextTurn takes the next place in the order of delivery.
func (in *Inbox) nextTurn() (await, end func()) {
	delivered := make(chan struct{})
	previous := in.last.Swap(&delivered)
	await = func() {
		if previous != nil {
			<-*previous
		}
	}
	return await, func() { close(delivered) }
}
