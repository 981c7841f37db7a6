package relaying

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/buffer"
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
}

// NewInbox returns an empty inbox.
func (s *Service) NewInbox() *Inbox {
	return &Inbox{service: s}
}

// Before returns the handler for a Fetch request whose complete response goes to deliver.
func (in *Inbox) Before(deliver wire.ResponseHandler) wire.ResponseHandler {
	return func(response kmsg.Response, err error) {
		if err == nil {
			err = in.receive(response.(*kmsg.FetchResponse), deliver)
		}
		if err != nil {
			deliver(nil, err)
		}
	}
}

// receive calls deliver later, unless it returns an error. While memory is short, it blocks the connection. Responses get their
// memory in the order of their delivery, so none waits for a later one.
func (in *Inbox) receive(response *kmsg.FetchResponse, deliver wire.ResponseHandler) error {
	s := in.service
	reference, relayed := fetchstream.ReferenceOf(&response.UnknownTags)
	bytes := recordBytes(response)
	if relayed {
		bytes = reference.Download.Bytes
	}
	if bytes > wire.DefaultMaxResponseBytes {
		return fmt.Errorf("the leader's response refers to %d bytes, but at most %d are allowed", bytes, wire.DefaultMaxResponseBytes)
	}
	held := min(int64(buffer.Capacity(int(bytes))), s.o.MemoryBytes)
	if err := s.memory.Acquire(s.ctx, held); err != nil {
		return err
	}
	records := buffer.Get(int(bytes))
	detach(response, records)

	delivered := make(chan struct{})
	previous := in.last.Swap(&delivered)
	go func() {
		defer close(delivered)
		defer s.memory.Release(held)
		defer records.Release()
		var err error
		if relayed {
			err = s.download(response, reference, records.B[:bytes])
		} else {
			s.metrics.direct.Add(float64(bytes))
		}
		if previous != nil {
			<-*previous
		}
		if err != nil {
			deliver(nil, fmt.Errorf("%w: %w", ErrDownload, err))
			return
		}
		deliver(response, nil)
	}()
	return nil
}

// download fills in the records of a response, as parts of into.
func (s *Service) download(response *kmsg.FetchResponse, reference relay.Reference, into []byte) error {
	var partitions []*kmsg.FetchResponseTopicPartition
	var places []relay.Range
	for p := range partitionsOf(response) {
		if place, ok := fetchstream.PlaceOf(&p.UnknownTags); ok {
			partitions, places = append(partitions, p), append(places, place)
		}
	}
	return s.request(&s.downloads, func(ctx context.Context) error {
		if _, _, ok := relay.Parse(reference.Key); !ok {
			return fmt.Errorf("%.100q is no relayed object", reference.Key)
		}
		body, err := s.o.Store.Get(ctx, reference.Key, reference.Download.At, reference.Download.Bytes)
		if err != nil {
			return err
		}
		defer body.Close()
		if _, err := io.ReadFull(body, into); err != nil {
			return fmt.Errorf("reading %q: %w", reference.Key, err)
		}
		records, err := reference.Split(into, places)
		if err != nil {
			return fmt.Errorf("%q is corrupt: %w", reference.Key, err)
		}
		for i, p := range partitions {
			p.RecordBatches = records[i]
		}
		s.metrics.relayed.Add(float64(recordBytes(response)))
		return nil
	})
}
