package kraft

import "github.com/highwater-io/highwater/pkg/quorum/controller"

// Restore has the controller of this voter append the next batch of an import. When it returns, DecidedImage includes the batch.
func (m *Member) Restore(backup *controller.Backup) error {
	c, result := m.controller, make(chan error, 1)
	queued := c.enqueue(func() {
		err := c.exec.Restore(c.clock.Now(), backup)
		c.publish()
		result <- err
	})
	if !queued {
		return controller.ErrRestoreOutdated
	}
	return <-result
}
