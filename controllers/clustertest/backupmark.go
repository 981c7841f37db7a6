package clustertest

import (
	"context"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/internal/kafka/backupmark"
)

func (a admin) AlterBackupMarks(_ context.Context, changes backupmark.Changes) error {
	if err := a.call("alter backup: %v", slices.Sorted(maps.Keys(changes))); err != nil {
		return err
	}
	a.mu.Lock()
	records := backupmark.Records(a.image, &changes.Request().Resources[0])
	a.mu.Unlock()
	a.Commit(records...)
	return nil
}
