package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (l *live) PartitionBytes(ctx context.Context) (map[PartitionRef]int64, error) {
	image := l.State().Image
	if image == nil {
		return nil, errors.New("read partition sizes: the cluster metadata is not loaded yet")
	}
	return partitionBytes(ctx, l.dialer, slices.Collect(image.Brokers()))
}

// partitionBytes queries the active brokers concurrently.
func partitionBytes(ctx context.Context, dialer *wire.Dialer, brokers []*metadata.Broker) (map[PartitionRef]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	dirs := make([][]kmsg.DescribeLogDirsResponseDir, len(brokers))
	errs := make([]error, len(brokers))
	var requests sync.WaitGroup
	for i, broker := range brokers {
		if broker.Active() {
			requests.Go(func() {
				var err error
				dirs[i], err = describeLogDirs(ctx, dialer, broker)
				errs[i] = wrap(err, "read partition sizes from broker", fmt.Sprint(broker.ID))
			})
		}
	}
	requests.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	sizes := map[PartitionRef]int64{}
	for _, dir := range slices.Concat(dirs...) {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				ref := PartitionRef{t.Topic, p.Partition}
				sizes[ref] = max(sizes[ref], p.Size)
			}
		}
	}
	return sizes, nil
}

// describeLogDirs opens its own connection: sizes are read rarely, and a pool would keep connections to removed brokers.
func describeLogDirs(ctx context.Context, dialer *wire.Dialer, broker *metadata.Broker) ([]kmsg.DescribeLogDirsResponseDir, error) {
	endpoint, found := broker.Endpoint(string(wire.Internal))
	if !found {
		return nil, fmt.Errorf("its registration has no %s listener", wire.Internal)
	}
	conn, err := dialer.Dial(ctx, net.JoinHostPort(endpoint.Host, strconv.Itoa(int(endpoint.Port))))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	body, err := conn.Request(ctx, kmsg.NewPtrDescribeLogDirsRequest()) // Null topics select all partitions.
	if err != nil {
		return nil, err
	}
	response, ok := body.(*kmsg.DescribeLogDirsResponse)
	if !ok {
		return nil, fmt.Errorf("unexpected response type %T", body)
	}
	return response.Dirs, kerr.ErrorForCode(response.ErrorCode)
}
