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
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/wire"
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

func TestTimeoutsGrowOnlyOnASlowLink(t *testing.T) {
	const slow = 800 * time.Millisecond
	for name, c := range map[string]struct {
		state       State
		timedOut    bool
		delay, want time.Duration
		restarts    bool
	}{
		"slow":                         {State{Reach: Disconnected}, false, slow, slow, true},
		"slow for admin requests only": {State{Reach: Following, Image: metadata.Empty()}, true, slow, slow, false},
		"slow, but nothing fails":      {State{Reach: Following}, false, slow, 0, false},
		"slow, and already adapted":    {State{Reach: NoLeader, RoundTrip: slow - slow/4}, false, slow, slow, false},
		"fast":                         {State{Reach: NoLeader}, false, time.Millisecond, time.Millisecond, false},
		"a voter that does not reply":  {State{Reach: Disconnected}, false, time.Minute, 0, false},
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
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			l.awaitSlowLink(ctx, c.state.RoundTrip)
			if got, restarts := l.State().RoundTrip, ctx.Err() == nil; got != c.want || restarts != c.restarts {
				t.Errorf("%s: round trip %s, want %s; restarts: %v", name, got, c.want, restarts)
			}
			virtualtime.Sleep(c.delay) // The servers end.
		})
	}
	if attempt, _ := observerTimeouts(slow); attempt <= 5*slow {
		t.Errorf("%s is too short for TCP, TLS, ApiVersions and 2 fetches", attempt)
	}
}
