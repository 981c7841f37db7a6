package cluster

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// awaitTimeout bounds the wait for metadata that the controller has already committed.
const awaitTimeout = 10 * time.Second

// AwaitPartition returns the state once it contains a partition that the controller reported as created, normally within
// milliseconds. After a timeout or the loss of the quorum it returns the latest state. Without this wait, the next
// reconciliation would repeat the request and mistake the existing partition for another client's.
func AwaitPartition(ctx context.Context, connection Connection, topic string, index int32) (state State) {
	return Await(ctx, connection, func(image *metadata.Image) bool {
		t, found := image.Topic(topic)
		return found && int(index) < t.NumPartitions()
	})
}

// Await is AwaitPartition for any change that the controller has committed.
func Await(ctx context.Context, connection Connection, applied func(*metadata.Image) bool) (state State) {
	// The only error is the timeout, which the state shows.
	_ = wait.PollUntilContextTimeout(ctx, 2*time.Millisecond, awaitTimeout, true, func(context.Context) (bool, error) {
		state = connection.State()
		return state.Image == nil || state.Reach != Following || applied(state.Image), nil
	})
	return state
}
