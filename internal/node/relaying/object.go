package relaying

import (
	"io"
	"slices"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

// object is the upload of a round. It refers to the logs' files, and holds no records in memory.
type object struct {
	key       string
	layout    relay.Layout
	content   content
	responses []placedResponse
}

// placedResponse is a response with the places of its records in an object.
type placedResponse struct {
	result     *wire.FetchResult
	reference  relay.Reference
	partitions []*wire.FetchPartition // those that have records
	places     []relay.Range
}

// add includes the records of a response.
func (o *object) add(result *wire.FetchResult) (err error) {
	placed := placedResponse{result: result, reference: relay.Reference{Key: o.key}}
	var pieces []relay.Piece
	var records content
	for _, topic := range result.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if bytes := records.append(p.Records); bytes > 0 {
				id := ident.TopicPartition{Topic: topic.TopicID, Index: p.Partition}
				start := relay.Start{Partition: id, Offset: fetchstream.SpanOf(&p.UnknownTags).From}
				pieces, placed.partitions = append(pieces, relay.Piece{Start: start, Bytes: bytes}), append(placed.partitions, p)
			}
		}
	}
	placed.places, placed.reference.Download = o.layout.Add(pieces)
	for i, p := range placed.partitions {
		if placed.places[i].At >= o.content.size {
			o.content.append(p.Records)
		}
	}
	placed.reference.Checksum, err = records.checksum()
	o.responses = append(o.responses, placed)
	return err
}

// replaceRecords makes the responses refer to the object. Their records are still released with them.
func (o *object) replaceRecords() {
	for _, response := range o.responses {
		fetchstream.SetReference(&response.result.UnknownTags, response.reference)
		for i, p := range response.partitions {
			fetchstream.SetPlace(&p.UnknownTags, response.places[i])
			p.Records = nil
		}
	}
}

// content is the concatenation of segments.
type content struct {
	segments []wire.Segment
	ends     []int64 // of each segment
	size     int64
}

// append returns the number of bytes that it has added.
func (c *content) append(segments []wire.Segment) int64 {
	before := c.size
	for _, segment := range segments {
		c.size += segment.Size()
		c.segments, c.ends = append(c.segments, segment), append(c.ends, c.size)
	}
	return c.size - before
}

// ReadAt implements io.ReaderAt.
func (c *content) ReadAt(b []byte, at int64) (n int, err error) {
	for i, _ := slices.BinarySearch(c.ends, at+1); n < len(b); i++ {
		if i == len(c.segments) {
			return n, io.EOF
		}
		left := c.ends[i] - at - int64(n)
		part := b[n:][:min(int64(len(b)-n), left)]
		if err := c.segments[i].ReadPart(part, c.segments[i].Size()-left); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

func (c *content) checksum() (sum uint32, err error) {
	const step = 64 << 10
	buf := buffer.Get(step)
	defer buf.Release()
	for at := int64(0); at < c.size && err == nil; at += step {
		part := buf.B[:min(step, c.size-at)]
		_, err = c.ReadAt(part, at)
		sum = relay.UpdateChecksum(sum, part)
	}
	return sum, err
}
