package mirrors

import (
	"time"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// A fetch cannot be sent before the response to the previous one, which has its offsets. So the bytes in flight from a
// distant broker grow in 2 ways: its partitions are spread over several connections, each of which also has its own TCP
// window, and a fetch is larger if few are used.
const (
	maxConnections = 8
	// targetRate is the bytes per second from one broker for which a Mirror without a rate limit is sized.
	targetRate = 512 << 20
	// fetchDuration is the time that a response should take at most, far below its timeout.
	fetchDuration = time.Second
)

// window sizes the fetches from one broker of the source.
type window struct {
	// connections is the number over which new partitions are spread.
	connections int
	// usual is the size of a fetch from a near broker, and largest the limit that memory sets for 1 alone.
	usual, largest int32
}

// newWindow covers a round trip at targetRate, or at twice the Mirror's rate limit unless that is 0. The buffers of all
// connections fit in memory, which is at least twice largest.
func newWindow(roundTrip time.Duration, bytesPerSecond int64, usual, largest int32, memory int64) window {
	rate := float64(targetRate)
	if bytesPerSecond > 0 {
		rate = min(rate, 2*float64(bytesPerSecond))
	}
	needed := 1 + int(rate*roundTrip.Seconds()/float64(usual))
	fitting := max(1, int(memory/int64(buffer.Capacity(int(usual)))))
	return window{min(needed, fitting, maxConnections), usual, largest}
}

// sizes is the range of one connection's fetch size.
type sizes struct{ least, most int32 }

// split divides the window among the connections that have partitions. Together they start at the usual size, so a slow
// link carries as much as it would with 1 connection. Each grows to the usual size, or to its part of largest if that
// is more: a buffer can be twice as large as its response.
func (w window) split(used int) sizes {
	share := int64(w.usual) * int64(max(w.connections, used)) / int64(used)
	return sizes{w.usual / int32(used), max(w.usual, int32(min(share, int64(w.largest)/int64(used))))}
}

// next returns the size that follows a fetch of maxBytes. A short response reveals nothing about the link.
func (s sizes) next(maxBytes int32, received int, took time.Duration) int32 {
	if 2*received < int(maxBytes) {
		return maxBytes
	}
	return s.limit(int32(min(float64(received)*float64(fetchDuration)/float64(max(took, 1)), float64(s.most))))
}

func (s sizes) limit(size int32) int32 { return min(max(size, s.least), s.most) }

// spread groups partitions by connection, and omits the connections that have none. A partition never changes its
// connection, because 2 fetchers would then request the same records.
func (w window) spread(partitions []*partition) map[int][]*partition {
	groups := map[int][]*partition{}
	for _, p := range partitions {
		if p.connection != 0 {
			groups[p.connection] = append(groups[p.connection], p)
		}
	}
	for _, p := range partitions {
		if p.connection != 0 {
			continue
		}
		p.connection = 1
		for other := 2; other <= w.connections; other++ {
			if len(groups[other]) < len(groups[p.connection]) {
				p.connection = other
			}
		}
		groups[p.connection] = append(groups[p.connection], p)
	}
	return groups
}
