package journal

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/batch"
)

// Loader receives the content of a partition in order. Keys and values can alias the batches.
type Loader struct {
	// Record receives each record, with the header of its batch.
	Record func(batch.Header, batch.Record)
	// Marker, unless nil, receives each transaction marker.
	Marker func(batch.Marker)
}

// Read verifies and decodes complete batches.
func (l Loader) Read(batches []byte) error {
	for len(batches) > 0 {
		one, rest, header, err := batch.Next(batches)
		if err != nil {
			return err
		}
		if err := l.readBatch(one, header); err != nil {
			return fmt.Errorf("batch at offset %d: %w", header.BaseOffset, err)
		}
		batches = rest
	}
	return nil
}

func (l Loader) readBatch(one []byte, header batch.Header) error {
	if header.IsControl() {
		m, ok, err := batch.ParseMarker(one, header)
		if ok && l.Marker != nil {
			l.Marker(m)
		}
		return err
	}
	if err := batch.VerifyCRC(one, header); err != nil {
		return err
	}
	for record, err := range batch.Records(one) {
		if err != nil {
			return err
		}
		l.Record(header, record)
	}
	return nil
}
