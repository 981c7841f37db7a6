package kraft

import "github.com/highwater-io/highwater/pkg/metadata"

// CommittedImage returns the newest committed metadata that this member has applied.
func (m *Member) CommittedImage() *metadata.Image { return m.publisher.image() }

// ControllerActive reports whether this member is the active controller. If so, DecidedImage includes every change that
// any controller has acknowledged.
func (m *Member) ControllerActive() bool {
	return m.controller != nil && m.controller.leadershipChanges.Load() == 0 && m.controller.active.Load()
}

// DecidedImage returns the metadata after this member's last decision as the active controller, committed or not. It is
// empty if the member has never been active.
func (m *Member) DecidedImage() *metadata.Image {
	if m.controller != nil {
		if image := m.controller.decided.Load(); image != nil {
			return image
		}
	}
	return metadata.Empty()
}

// publish makes the core's state visible to other goroutines.
func (c *controllerLoop) publish() {
	c.decided.Store(c.exec.Appended())
	c.active.Store(c.exec.Core().Active())
}
