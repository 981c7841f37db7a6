package wire

import (
	"errors"
	"net"
	"testing"
	"time"
)

func TestOnlyBackgroundSegmentsYieldBetweenSteps(t *testing.T) {
	const size = 4 * backgroundStep
	file, _ := contentFile(t, size)
	for name, c := range map[string]struct {
		conn       net.Conn
		background bool
		yields     int
	}{
		"staged":               {new(recordingConn), false, 0},
		"staged, background":   {new(recordingConn), true, size / plaintextBytes(maxStagingBytes)},
		"sendfile":             {discardingPeer(t), false, 0},
		"sendfile, background": {discardingPeer(t), true, size / backgroundStep},
	} {
		yields := 0
		out := newSender(c.conn, time.Minute)
		out.yield = func() { yields++; yieldProcessor() }
		body := Response{Segments: []Segment{{File: file, Length: size, Background: c.background}}}
		if err := errors.Join(out.add(nil, &body), out.flush(false)); err != nil || yields != c.yields {
			t.Errorf("%s: %d yields, want %d; error: %v", name, yields, c.yields, err)
		}
	}
}
