package relaying

import (
	"bytes"
	"context"
	"io"

	"github.com/highwater-io/highwater/pkg/relay"
)

// probe measures the store while the relay is suspended. Invariant ProbesAreFree.
func (s *Service) probe(ctx context.Context) {
	suspended := s.uploads.suspended() || s.downloads.suspended()
	if !suspended || !s.o.Owned() || s.sweepError.Load() != nil {
		return
	}
	began := s.o.Clock.Now()
	err := s.transferZeros(ctx)
	for _, d := range []*direction{&s.uploads, &s.downloads} {
		s.govern(d, func(g *relay.Governor) { g.Probed(began, s.o.Clock.Now(), err == nil) })
	}
}

// transferZeros uploads and downloads an object of the latest size, because a store can be slow only for large ones. A sweep
// deletes it.
func (s *Service) transferZeros(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*relay.Timeout)
	defer cancel()
	defer s.uploaded.Store(true)
	key, size := s.nextKey(), min(s.lastBytes.Load(), relay.MaxResponseBytes)
	if err := s.o.Store.Put(ctx, key, bytes.NewReader(make([]byte, size)), size); err != nil {
		return err
	}
	body, err := s.o.Store.Get(ctx, key, 0, size)
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.CopyN(io.Discard, body, size)
	return err
}
