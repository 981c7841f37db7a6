package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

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
