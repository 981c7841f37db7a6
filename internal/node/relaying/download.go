package relaying

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

var (
	errPaused   = errors.New("an earlier download has failed")
	errNoMemory = fmt.Errorf("earlier responses held the memory for %v; the store or this broker's disk is slow, or its memory limit is low", relay.Timeout)
)

// download fetches the records of one response.
type download struct {
	request
	reference relay.Reference
	leader    ident.NodeID
	memory    int64
	bytes     *buffer.Buffer
}

// reserve waits for the memory of a download, which counts towards its timeout. The caller calls release.
func (s *Service) reserve(reference relay.Reference) (*download, error) {
	if !s.Downloads() {
		return nil, errPaused
	}
	leader, _, relayed := relay.Parse(reference.Key)
	size := reference.Download.Bytes
	d := &download{request: s.newRequest(&s.downloads, size), reference: reference, leader: leader}
	if !relayed || size > wire.DefaultMaxResponseBytes {
		defer d.cancel()
		return nil, d.failed(fmt.Errorf("the leader refers to %d bytes of %.100q, which is no relayed object", size, reference.Key))
	}
	d.memory = min(int64(buffer.Capacity(int(size))), s.o.MemoryBytes)
	if s.memory.Acquire(d.ctx, d.memory) != nil {
		defer d.cancel()
		return nil, d.failed(errNoMemory)
	}
	if !s.Downloads() { // The download that has freed the memory has failed.
		d.cancel()
		s.memory.Release(d.memory)
		return nil, errPaused
	}
	d.bytes = buffer.Get(int(size))
	return d, nil
}

// release ends the use of the records.
func (d *download) release() {
	d.cancel()
	d.bytes.Release()
	d.service.memory.Release(d.memory)
}

// fill puts the records into their response.
func (d *download) fill(response *kmsg.FetchResponse) error {
	var partitions []*kmsg.FetchResponseTopicPartition
	var places []relay.Range
	for p := range partitionsOf(response) {
		if place, ok := fetchstream.PlaceOf(&p.UnknownTags); ok {
			partitions, places = append(partitions, p), append(places, place)
		}
	}
	var records [][]byte
	d.bytes.Retain() // The transfer can outlive its timeout.
	err := d.run(func(ctx context.Context) (err error) {
		defer d.bytes.Release()
		records, err = d.transfer(ctx, places)
		return err
	})
	if err != nil {
		return err
	}
	for i, p := range partitions {
		p.RecordBatches = records[i]
	}
	d.service.metrics.relayed.Add(float64(recordBytes(response)))
	return nil
}

func (d *download) transfer(ctx context.Context, places []relay.Range) ([][]byte, error) {
	key, part := d.reference.Key, d.reference.Download
	body, err := d.service.o.Store.Get(ctx, key, part.At, part.Bytes)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	downloaded := d.bytes.B[:part.Bytes]
	if _, err := io.ReadFull(body, downloaded); err != nil {
		return nil, fmt.Errorf("reading %q: %w", key, err)
	}
	records, err := d.reference.Split(downloaded, places)
	if err != nil {
		return nil, fmt.Errorf("%q is corrupt: %w", key, err)
	}
	return records, nil
}
