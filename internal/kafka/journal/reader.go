package journal

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/batch"
)

// Reader turns the batches of a partition into the records that are in effect. Apache Kafka also writes offsets within
// transactions, so it holds such records back until their commit marker. The zero value is ready.
type Reader struct {
	transactions map[int64][]batch.Record // by producer id
}

// Read passes the records of complete batches to apply, in order. Keys and values can alias batches.
func (r *Reader) Read(batches []byte, apply func(batch.Record)) error {
	for len(batches) > 0 {
		one, rest, header, err := batch.Next(batches)
		if err != nil {
			return err
		}
		if err := r.readBatch(one, header, apply); err != nil {
			return fmt.Errorf("batch at offset %d: %w", header.BaseOffset, err)
		}
		batches = rest
	}
	return nil
}

func (r *Reader) readBatch(one []byte, header batch.Header, apply func(batch.Record)) error {
	if err := batch.VerifyCRC(one, header); err != nil {
		return err
	}
	if header.IsTransactional() {
		one = append([]byte(nil), one...) // its records outlive the call
	}
	for record, err := range batch.Records(one) {
		switch {
		case err != nil:
			return err
		case header.IsControl():
			if kind, err := batch.ParseControlType(record.Key); err == nil && kind == batch.Commit {
				for _, held := range r.transactions[header.ProducerID] {
					apply(held)
				}
			}
			delete(r.transactions, header.ProducerID)
		case header.IsTransactional():
			if r.transactions == nil {
				r.transactions = map[int64][]batch.Record{}
			}
			r.transactions[header.ProducerID] = append(r.transactions[header.ProducerID], record)
		default:
			apply(record)
		}
	}
	return nil
}
