package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

func (a controllerAdmin) AlterBackupMarks(ctx context.Context, changes marks.BackupChanges) error {
	response, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, a, changes.Request())
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errors.New("configure the backup: missing from the response")
	}
	return wrap(refusal(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage), "configure", "the backup")
}
