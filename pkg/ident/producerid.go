package ident

import (
	"crypto/sha256"
	"encoding/binary"
)

// This file defines the range from which a cluster allocates producer ids.
//
// A client keeps its producer id when the cluster at its bootstrap address is replaced. Accepting that id is safe only if
// the new cluster never gives it to another producer, whose first batches would be dropped as duplicates. Each cluster
// therefore counts up from its own start, far above the ids that Kafka and earlier releases allocate from 0.

// ProducerIDSpan is the distance between the starts of 2 ranges. A cluster that used 1,000 ids per second would need 34 years for it.
const ProducerIDSpan = 1 << 40

// FirstProducerID returns the start of a cluster's range: one of 2^21 values from 2^62 on, which leaves every range room to
// overflow. It must never change for a cluster id.
func FirstProducerID(clusterID string) int64 {
	sum := sha256.Sum256([]byte(clusterID))
	return 1<<62 + int64(binary.BigEndian.Uint32(sum[:])>>11)*ProducerIDSpan
}
