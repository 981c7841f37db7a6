package tiering

import "github.com/highwater-io/highwater/pkg/nodeapi"

// Joined reports whether the broker is unfenced. Only then does it check the bucket.
func (s *Service) Joined() bool { return s.o.hasJoined(s.image.Load().Image) }

// Ahead reports whether the broker has checked the bucket, and last found it newer than the volumes.
func (s *Service) Ahead() (ahead, checked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problem != nil && s.problem.Reason == nodeapi.BucketAhead, s.checked
}
