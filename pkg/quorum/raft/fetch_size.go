package raft

import "github.com/highwater-io/highwater/pkg/ident"

// SmallestFetchBytes is the lowest MaxBytes to which timeouts reduce a fetch.
const SmallestFetchBytes = 16 << 10

// fetchSize adapts MaxBytes to the link. With a fixed size, a replica whose link cannot carry that much within the
// request timeout would never receive a response.
type fetchSize struct {
	cfg *Config
	// reduced is the current limit, or 0 if only the configured limits apply.
	reduced int32
}

// limit returns the MaxBytes for a request whose configured size is maxBytes.
func (s *fetchSize) limit(maxBytes int32) int32 {
	if s.reduced == 0 {
		return maxBytes
	}
	return min(maxBytes, s.reduced)
}

// shrink halves the size after a request that failed in the second half of its timeout. An earlier failure has another cause.
func (s *fetchSize) shrink(sent sentFetch, now ident.Instant) {
	if 2*now.Sub(sent.sentAt) >= s.cfg.fetchRequestTimeout() {
		s.reduced = max(sent.maxBytes/2, min(SmallestFetchBytes, sent.maxBytes))
	}
}

// grow doubles the size after a response that was at least half full, and took at most a quarter of its timeout.
func (s *fetchSize) grow(sent sentFetch, now ident.Instant, receivedBytes int) {
	if s.reduced == 0 || 2*receivedBytes < int(sent.maxBytes) || 4*now.Sub(sent.sentAt) > s.cfg.fetchRequestTimeout() {
		return
	}
	s.reduced *= 2
	if s.reduced >= max(s.cfg.FetchMaxBytes, s.cfg.SnapshotChunkBytes) {
		s.reduced = 0
	}
}
