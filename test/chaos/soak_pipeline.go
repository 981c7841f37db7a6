package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// soakPipelines adds to the pipelines that their table must be compacted.
type soakPipelines struct{ *pipelines }

func newSoakPipelines(ctx context.Context, s *soak) (soakWorkload, error) {
	err := s.shortenSegments(ctx, coordinatortopic.Transactions, (*kadm.Client).FindTxnCoordinators)
	if err != nil {
		return nil, err
	}
	p, err := newPipelines(ctx, s.chaos)
	return soakPipelines{p}, err
}

func (p soakPipelines) run(ctx context.Context) {
	p.start()
	<-ctx.Done()
	p.stop()
}

func (p soakPipelines) settle(ctx context.Context) error {
	err := p.Eventually(ctx, 2*time.Minute, func(context.Context) error {
		if !p.clients.record.tablesCompacted() {
			return errors.New("compaction has removed no record of a pipeline from " + tableTopic)
		}
		return nil
	})
	return errors.Join(err, p.pipelines.settle(ctx), p.exercised())
}
