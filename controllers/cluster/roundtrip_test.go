package cluster

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
)

// serveVersions responds to ApiVersions requests after a delay.
func serveVersions(conn net.Conn, delay time.Duration) {
	defer conn.Close()
	for {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		request := make([]byte, size)
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		virtualtime.Sleep(delay)
		response := kmsg.ApiVersionsResponse{
			Version: int16(binary.BigEndian.Uint16(request[2:])), ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 4}},
		}
		frame := response.AppendTo(request[4:8]) // after the correlation ID
		if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)); err != nil {
			return
		}
	}
}

func TestTimeoutsAreLongOnlyWhileTheLinkIsSlow(t *testing.T) {
	const slow, fast = 800 * time.Millisecond, time.Millisecond
	for name, c := range map[string]struct {
		state       State
		timedOut    bool
		delay, want time.Duration
	}{
		"slow":                         {State{Reach: Disconnected}, false, slow, slow},
		"slow for admin requests only": {State{Reach: Following}, true, slow, slow},
		"slow, but nothing fails":      {State{Reach: Following}, false, slow, 0},
		"still slow":                   {State{Reach: Following, RoundTrip: slow - slow/4}, false, slow, slow},
		"fast again":                   {State{Reach: Following, RoundTrip: slow}, false, fast, fast},
		"fast":                         {State{Reach: NoLeader}, false, fast, fast},
		"a voter that does not reply":  {State{Reach: Disconnected}, false, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &live{state: c.state, voters: []string{"voter:9093"}, log: logr.Discard(), dialer: &wire.Dialer{
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					client, server := net.Pipe()
					go serveVersions(server, c.delay)
					return client, nil
				},
			}}
			l.timedOut.Store(c.timedOut)
			ctx, cancel := context.WithTimeout(t.Context(), 2*remeasureInterval)
			defer cancel()
			l.trackRoundTrip(ctx)
			if got := l.State().RoundTrip; got != c.want {
				t.Errorf("%s: round trip %s, want %s", name, got, c.want)
			}
			if l.latency() < 5*c.want {
				t.Errorf("%s: %s is too short for TCP, TLS, ApiVersions and 2 fetches", name, l.latency())
			}
			virtualtime.Sleep(c.delay) // The servers end.
		})
	}
}
