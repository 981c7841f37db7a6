package relay

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Prefix begins the key of every relayed object.
const Prefix = "relay/"

const keyFormat = Prefix + "%d-%d-%d"

const (
	// Lifetime is how long a broker keeps its own objects. It exceeds the Timeout of both sides.
	Lifetime = 5 * time.Second
	// OrphanLifetime applies to those of other brokers, which may be dead or have another clock.
	OrphanLifetime = time.Minute
)

// Key names a broker's object. A repeated key is harmless, since followers verify what they download.
func Key(broker ident.NodeID, nowMs int64, sequence uint64) string {
	return fmt.Sprintf(keyFormat, broker, nowMs, sequence)
}

// Parse returns the broker and the time of a key, or false if Key has not created it.
func Parse(key string) (broker ident.NodeID, createdMs int64, ok bool) {
	var sequence uint64
	_, err := fmt.Sscanf(key, keyFormat, &broker, &createdMs, &sequence)
	return broker, createdMs, err == nil && key == Key(broker, createdMs, sequence)
}

// Expired reports whether a broker deletes an object. Invariant ShortLived: a time in the future expires like one in the past,
// so a wrong clock cannot keep records in the bucket.
func Expired(key string, self ident.NodeID, nowMs int64) bool {
	broker, createdMs, ok := Parse(key)
	lifetime := OrphanLifetime
	if broker == self {
		lifetime = Lifetime
	}
	return ok && max(nowMs-createdMs, createdMs-nowMs) > lifetime.Milliseconds()
}
