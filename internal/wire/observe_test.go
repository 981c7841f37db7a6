package wire

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

type latencies chan time.Duration

func (latencies) Software(_, _ string)            {}
func (latencies) Closed()                         {}
func (l latencies) Completed(r *activity.Request) { l <- r.Latency }

func TestObservedLatencyExcludesASlowSender(t *testing.T) {
	observed := make(latencies, 1)
	cfg := ServerConfig{Observe: func(activity.Connection, func() bool) Observer { return observed }}
	withSecuredServer(t, cfg, func(t *testing.T, s *securedServer) {
		c := s.connect()
		frame := c.format.AppendRequest(nil, describeCluster(), 1)
		for _, part := range [][]byte{frame[:8], frame[8:]} {
			virtualtime.Sleep(40 * time.Millisecond)
			if _, err := c.Write(part); err != nil {
				t.Fatal(err)
			}
		}
		req := <-s.requests
		virtualtime.Sleep(time.Millisecond)
		req.NoReply()
		if got := <-observed; got != time.Millisecond {
			t.Errorf("got %s, want the handler's 1ms", got)
		}
	})
}
