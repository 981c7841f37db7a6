package mirrors

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestVerificationGetsItsPartitionOrAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		// first is the response to the first fetch. Later ones have the partition.
		first  *kmsg.FetchResponse
		used   int
		reason string
		pause  time.Duration
	}{
		"omitted":           {first: &kmsg.FetchResponse{}, reason: nodeapi.MirrorInvalid},
		"throttled briefly": {first: &kmsg.FetchResponse{ThrottleMillis: 200}, used: 1, pause: 200 * time.Millisecond},
		"throttled for 21s": {first: &kmsg.FetchResponse{ThrottleMillis: 21_000}, reason: nodeapi.MirrorUnreachable},
	} {
		t.Run(name, func(t *testing.T) {
			var fetches atomic.Int32
			w, address := workerOf(t, func(*kmsg.FetchRequest) *kmsg.FetchResponse {
				if fetches.Add(1) == 1 {
					return c.first
				}
				return onlyPartition0()
			})
			conn := w.client.Conn(address)
			defer conn.Close()
			used, reason, start := 0, "", time.Now()
			if problem := fetchToVerify(t.Context(), conn, source.Partition{Topic: "orders"}, func(int, *kmsg.FetchResponseTopicPartition) { used++ }); problem != nil {
				reason = problem.Reason
			}
			if took := time.Since(start); used != c.used || reason != c.reason || took < c.pause {
				t.Errorf("got %d responses and %q after %v, want %d and %q after at least %v", used, reason, took, c.used, c.reason, c.pause)
			}
		})
	}
}
