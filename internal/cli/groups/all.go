package groups

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// All returns the report of all consumer groups that a client may describe.
func All(ctx context.Context, client *kgo.Client) (Report, error) {
	observed, err := collect(ctx, client, nil)
	if err != nil {
		return Report{}, err
	}
	return observed.report(), nil
}
