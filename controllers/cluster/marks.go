package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Marks is implemented by an Admin that can write the records of the packages retainmark and tenantlimit.
type Marks interface {
	// AlterMarks sends a request for one resource. A controller of a release up to 0.4.0 returns a RefusedError.
	AlterMarks(ctx context.Context, request *kmsg.IncrementalAlterConfigsRequest) error
}

var _ Marks = controllerAdmin{}

func (a controllerAdmin) AlterMarks(ctx context.Context, request *kmsg.IncrementalAlterConfigsRequest) error {
	response, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, a, request)
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errors.New("record marks: missing from the response")
	}
	return refusal(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage)
}
