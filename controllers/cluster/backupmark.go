package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/backupmark"
)

// BackupMarks is implemented by an Admin that can write the records of package backupmark.
type BackupMarks interface {
	// AlterBackupMarks makes all of the changes, or none. A controller of release 0.3.0 returns a RefusedError.
	AlterBackupMarks(ctx context.Context, changes backupmark.Changes) error
}

var _ BackupMarks = controllerAdmin{}

func (a controllerAdmin) AlterBackupMarks(ctx context.Context, changes backupmark.Changes) error {
	response, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, a, changes.Request())
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errors.New("configure the backup: missing from the response")
	}
	return wrap(refusal(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage), "configure", "the backup")
}
