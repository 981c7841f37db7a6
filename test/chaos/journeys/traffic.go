package journeys

import (
	"cmp"
	"context"
	"slices"
)

// heat lets broker 0 lead everything, and keeps reading 2 large records until the operator has separated their leaders.
func (j *journey) heat() {
	s := j.primary
	hot := []*partition{j.addTopic(topic{name: j.unique("hot")}, nil), j.addTopic(topic{name: j.unique("hot")}, nil)}
	for _, p := range hot {
		j.produce(j.ballast(p))
	}
	s.assign(j.partitions, 0, 1)
	j.patch(s.set, `{"spec":{"config":{"highwater.traffic.window.ms":"10000"},"rebalance":{"automatic":{"maxBytesPerDay":"1Gi"}}}}`)
	j.await("an automatic rebalance", func(ctx context.Context) error {
		leaders := map[int32]bool{}
		for _, p := range slices.Repeat(hot, 20) {
			_, readErr := s.read(ctx, p, nil)
			_, detail, err := s.locate(ctx, p)
			if err := cmp.Or(readErr, err); err != nil {
				return err
			}
			leaders[detail.Leader] = true
		}
		return expect(len(leaders) == brokers, "1 broker leads both topics")
	})
	j.patch(s.set, `{"spec":{"rebalance":null}}`) // Other steps choose the leaders.
}
