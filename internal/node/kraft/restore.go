package kraft

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// Restore has the controller of this voter append the next batch of an import. When it returns, DecidedImage includes the batch.
func (m *Member) Restore(backup *controller.Backup) error {
	return m.restore(func(c *controllerLoop) error { return c.exec.Restore(c.clock.Now(), backup) })
}

// RestoreTopic is Restore for a single topic.
func (m *Member) RestoreTopic(topic controller.TopicBackup) error {
	return m.restore(func(c *controllerLoop) error { return c.exec.RestoreTopic(c.clock.Now(), topic) })
}

// UndoDeletion is Restore for a topic whose deleted replicas still exist.
func (m *Member) UndoDeletion(request marks.TopicRestore, id ident.UUID, losses []string) error {
	return m.restore(func(c *controllerLoop) error { return c.exec.UndoDeletion(c.clock.Now(), request, id, losses) })
}

func (m *Member) restore(decide func(*controllerLoop) error) error {
	c, result := m.controller, make(chan error, 1)
	queued := c.enqueue(func() {
		err := decide(c)
		c.publish()
		result <- err
	})
	if !queued {
		return controller.ErrRestoreOutdated
	}
	return <-result
}
