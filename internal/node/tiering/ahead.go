package tiering

// Joined reports whether the broker is unfenced. Only then does it check the bucket.
func (s *Service) Joined() bool { return s.o.hasJoined(s.image.Load().Image) }

// Ahead reports whether the broker has checked the bucket, and knows its metadata to be newer than that on the volumes.
func (s *Service) Ahead() (ahead, checked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.guard.Forked(), s.checked
}
