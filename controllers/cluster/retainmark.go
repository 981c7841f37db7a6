package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RetainMarks is implemented by an Admin that can write the records of package retainmark.
type RetainMarks interface {
	// AlterRetainMarks sends a retainmark.Request. A controller of a release up to 0.4.0 returns a RefusedError.
	AlterRetainMarks(ctx context.Context, request *kmsg.IncrementalAlterConfigsRequest) error
}

var _ RetainMarks = controllerAdmin{}

func (a controllerAdmin) AlterRetainMarks(ctx context.Context, request *kmsg.IncrementalAlterConfigsRequest) error {
	response, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, a, request)
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errors.New("record the retained topics: missing from the response")
	}
	return refusal(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage)
}
