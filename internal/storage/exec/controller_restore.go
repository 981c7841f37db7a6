package exec

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// Restore appends the next batch of an import. It does not wait for the commit: the metadata shows the progress, also of a batch
// that could not be appended.
func (c *Controller) Restore(now ident.Instant, backup *controller.Backup) error {
	decision, err := c.core.Restore(now, backup)
	if err == nil {
		c.appendAll([]controller.Decision{decision})
	}
	return err
}

// RestoreTopic is Restore for a single topic.
func (c *Controller) RestoreTopic(now ident.Instant, topic controller.TopicBackup) error {
	decision, err := c.core.RestoreTopic(now, topic)
	if err == nil {
		c.appendAll([]controller.Decision{decision})
	}
	return err
}

// UndoDeletion is Restore for a topic whose deleted replicas still exist.
func (c *Controller) UndoDeletion(now ident.Instant, request marks.TopicRestore, id ident.UUID, losses []string) error {
	decision, err := c.core.UndoDeletion(now, request, id, losses)
	if err == nil {
		c.appendAll([]controller.Decision{decision})
	}
	return err
}
