package load

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
	"github.com/highwater-io/highwater/test/bench/kafka/storm"
)

// logins measures 2 reconnect storms in each round. The first runs alone, so that the servers' CPU is that of the logins.
// The second runs while a paced producer writes, and gives the rate and the latency. A sample's records are logins.
type logins struct {
	clients int

	*producer
}

func (l logins) open(ctx context.Context, target Target) (_ Session, err error) {
	l.clients = target.scaled(l.clients)
	var options []kgo.Opt
	if target.System != report.Highwater { // another system's stall shows as latency, and does not end the run
		options = append(options, kgo.RecordDeliveryTimeout(0))
	}
	l.producer, err = newProducer(ctx, target, 12, randomValues(), options...)
	return l, err
}

func (l logins) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	before, err := l.target.ISRShrinks(ctx)
	if err != nil {
		return report.Sample{}, err
	}
	sample, err := l.alone(ctx, meter)
	if err != nil {
		return sample, err
	}
	producing, result, err := l.whileProducing(ctx, meter)
	if err != nil {
		return sample, err
	}
	sample.P50, sample.P99 = producing.P50, producing.P99
	sample.ClientRate, sample.Retries = float64(l.clients)/result.Elapsed.Seconds(), result.Retries
	after, err := l.target.ISRShrinks(ctx)
	if after > before && l.target.System == report.Highwater {
		err = errors.Join(err, fmt.Errorf("%d replicas left an ISR during the logins", after-before))
	}
	return sample, err
}

func (l logins) alone(ctx context.Context, meter *Meter) (report.Sample, error) {
	clients, err := storm.Program.Start(ctx, storm.Config{Login: l.target.Login(), Clients: l.clients})
	if err != nil {
		return report.Sample{}, err
	}
	defer clients.Stop()
	return meter.Measure(ctx, 0, func() (int, error) {
		_, err := clients.Run()
		return l.clients, err
	})
}

func (l logins) whileProducing(ctx context.Context, meter *Meter) (sample report.Sample, result storm.Result, _ error) {
	clients, err := storm.Program.Start(ctx, storm.Config{Login: l.target.Login(), Clients: l.clients})
	if err != nil {
		return sample, result, err
	}
	defer clients.Stop()
	sample, err = l.measureDuring(ctx, meter, func(context.Context) (err error) {
		result, err = clients.Run()
		return err
	})
	return sample, result, err
}
