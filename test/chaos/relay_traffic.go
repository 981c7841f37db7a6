package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/test/devcluster"
)

// relayTraffic is the evidence that records travel through the bucket. Its figures are lower bounds.
type relayTraffic struct {
	// bytes were downloaded and verified by followers.
	bytes atomic.Int64
	// checked counts the batches other than ballast in a sample of the objects, and transactional those of transactions.
	checked, transactional atomic.Int64
}

const trafficInterval = 2 * time.Second

// countBytes follows a broker's counter through its restarts.
func (r *relayRun) countBytes(ctx context.Context, pod string) {
	var last int64
	for rest(ctx, trafficInterval) {
		now, err := r.RelayedBytes(ctx, devcluster.Namespace, pod)
		if err != nil {
			continue // A fault has hit the broker.
		}
		if now < last {
			last = 0
		}
		r.traffic.bytes.Add(now - last)
		last = now
	}
}

// sampleObjects reads the newest object in each interval.
func (r *relayRun) sampleObjects(ctx context.Context) {
	for rest(ctx, trafficInterval) {
		keys, _ := r.store.relayedKeys(ctx) // judge fails the run if no sample succeeds.
		newest, newestMs := "", time.Now().Add(-trafficInterval).UnixMilli()
		for _, key := range keys {
			if _, createdMs, _ := relay.Parse(key); createdMs > newestMs {
				newest, newestMs = key, createdMs
			}
		}
		if newest == "" {
			continue
		}
		if object, err := objstore.Read(ctx, r.store.objects, newest, relay.MaxResponseBytes); err == nil {
			r.traffic.countBatches(object)
		}
	}
}

// countBatches reads the headers of consecutive record batches.
func (t *relayTraffic) countBatches(object []byte) {
	const lengthAt, lengthEnd, flagsAt, transactionalFlag = 8, 12, 22, 0x10
	for len(object) > flagsAt {
		size := lengthEnd + int(binary.BigEndian.Uint32(object[lengthAt:]))
		if size == lengthEnd {
			return // A probe has only zeros.
		}
		if size < ballastBytes {
			t.checked.Add(1)
		}
		if object[flagsAt]&transactionalFlag != 0 {
			t.transactional.Add(1)
		}
		object = object[min(size, len(object)):]
	}
}

func (t *relayTraffic) String() string {
	return fmt.Sprintf("%d MB through the bucket; the sampled objects had %d checked batches, %d of them transactional",
		t.bytes.Load()/1e6, t.checked.Load(), t.transactional.Load())
}
