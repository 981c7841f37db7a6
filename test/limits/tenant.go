package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	// outageAfter is the latency at which the second tenant counts as not served: a third of the Java client's request
	// timeout.
	outageAfter = 10 * time.Second
	// latencyGoal is reported but not enforced, because latency also depends on the machine.
	latencyGoal = time.Second

	// tenantName names the second tenant's user, topic and group. Its ACLs cover only these, tenantOutput and tenantQueue.
	tenantName     = "tenant"
	tenantPassword = "secret"
)

// tenant is a well-behaved client with a principal of its own. It runs during every scenario.
type tenant struct {
	stopping chan struct{}
	running  errgroup.Group
	clients  []*kgo.Client

	mu    sync.Mutex
	worst latency
}

// latency is the duration of one of the tenant's operations.
type latency struct {
	took      time.Duration
	operation string
}

func (l latency) String() string {
	return fmt.Sprintf("%v %-7s", l.took.Round(time.Millisecond), l.operation)
}

// createTenant creates the tenant's credential and ACLs.
func createTenant(ctx context.Context, address string) error {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer admin.Close()
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: tenantName, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: tenantPassword},
	})
	if err := errors.Join(err, altered.Error()); err != nil {
		return err
	}
	return allowTenant(ctx, admin, kadm.NewACLs().Topics(tenantName).Groups(tenantName).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead, kadm.OpWrite))
}

func allowTenant(ctx context.Context, admin *kadm.Client, acls *kadm.ACLBuilder) error {
	created, err := admin.CreateACLs(ctx, acls.Allow("User:"+tenantName))
	for _, result := range created {
		err = errors.Join(err, result.Err)
	}
	return err
}

// startTenant repeats 3 operations concurrently until stop is called, and returns once each has succeeded. It produces and
// consumes zstd-compressed records, idempotently and with acks=all: of 100 records, 1 has 8 MB, 9 have 500 KB and the
// rest 1 KB. It also commits an offset and lists its groups.
func startTenant(ctx context.Context, address string) (*tenant, error) {
	t := &tenant{stopping: make(chan struct{})}
	if err := t.start(ctx, address); err != nil {
		_, stopErr := t.stop()
		return nil, errors.Join(err, stopErr)
	}
	return t, nil
}

func (t *tenant) start(ctx context.Context, address string) error {
	groups, err := t.connect(address)
	if err != nil {
		return err
	}
	err = nodes.Eventually(ctx, "load the coordinator", 2*time.Minute, func(ctx context.Context) error {
		return errors.Join(commitOwnOffset(ctx, groups, 0), listOwnGroups(ctx, groups))
	})
	if err != nil {
		return err
	}
	records, err := t.connect(address, kgo.DefaultProduceTopic(tenantName), kgo.ConsumeTopics(tenantName),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(maxBatchBytes))
	if err != nil {
		return err
	}
	random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 8_000_000)
	for i := range value {
		value[i] = byte('a' + random.IntN(16))
	}
	if err := roundTrip(ctx, records, value); err != nil {
		return err
	}
	t.repeat(ctx, "produce", 20*time.Millisecond, func(ctx context.Context, i int) error {
		size := 1000
		if i%100 == 20 {
			size = len(value)
		} else if i%10 == 0 {
			size = 500_000
		}
		if err := roundTrip(ctx, records, value[:size]); err != nil {
			return fmt.Errorf("record of %d bytes: %w", size, err)
		}
		return nil
	})
	t.repeat(ctx, "commit", 100*time.Millisecond, func(ctx context.Context, i int) error { return commitOwnOffset(ctx, groups, i) })
	t.repeat(ctx, "list", 250*time.Millisecond, func(ctx context.Context, _ int) error { return listOwnGroups(ctx, groups) })
	return nil
}

func connectTenant(address string, options ...kgo.Opt) (*kgo.Client, error) {
	login := scram.Auth{User: tenantName, Pass: tenantPassword}.AsSha256Mechanism()
	return kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.SASL(login))...)
}

func (t *tenant) connect(address string, options ...kgo.Opt) (*kgo.Client, error) {
	client, err := connectTenant(address, options...)
	if err == nil {
		t.clients = append(t.clients, client)
	}
	return client, err
}

// repeat times an operation in the background, with a pause between calls and a last call after the scenario.
func (t *tenant) repeat(ctx context.Context, operation string, pause time.Duration, call func(ctx context.Context, i int) error) {
	t.running.Go(func() error {
		for i, last := 0, false; !last; i++ {
			select {
			case <-t.stopping:
				last = true
			case <-time.After(pause):
			}
			ctx, cancel := context.WithTimeout(ctx, wait.Scaled(outageAfter))
			began := time.Now()
			err := call(ctx, i)
			cancel()
			t.observe(latency{time.Since(began), operation})
			if err != nil {
				return fmt.Errorf("second tenant, %s: %w", operation, err)
			}
		}
		return nil
	})
}

func (t *tenant) observe(l latency) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.took > t.worst.took {
		t.worst = l
	}
}

// stop returns the slowest operation and the first failure.
func (t *tenant) stop() (latency, error) {
	close(t.stopping)
	err := t.running.Wait()
	for _, client := range t.clients {
		client.Close()
	}
	return t.worst, err
}

func commitOwnOffset(ctx context.Context, client *kgo.Client, offset int) error {
	offsets := kadm.Offsets{}
	offsets.AddOffset(tenantName, 0, int64(offset), -1)
	return kadm.NewClient(client).CommitAllOffsets(ctx, tenantName, offsets)
}

func listOwnGroups(ctx context.Context, client *kgo.Client) error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return err
	}
	listed.Groups = slices.DeleteFunc(listed.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
		return g.Group == tenantQueue
	})
	if len(listed.Groups) != 1 || listed.Groups[0].Group != tenantName {
		return fmt.Errorf("listed %d groups instead of only the tenant's own", len(listed.Groups))
	}
	return nil
}

func roundTrip(ctx context.Context, client *kgo.Client, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(outageAfter))
	defer cancel()
	// An idempotent producer does not abandon a record that is in flight, so ProduceSync could outlast ctx.
	produced := make(chan error, 1)
	client.Produce(ctx, kgo.SliceRecord(value), func(_ *kgo.Record, err error) { produced <- err })
	select {
	case err := <-produced:
		if err != nil {
			return fmt.Errorf("produce: %w", err)
		}
	case <-ctx.Done():
		return fmt.Errorf("produce: %w", ctx.Err())
	}
	var records []*kgo.Record
	for len(records) == 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("consume: %w", err)
		}
		records = fetches.Records()
	}
	if len(records) != 1 || !bytes.Equal(records[0].Value, value) {
		return fmt.Errorf("consumed %d records instead of the one produced", len(records))
	}
	return nil
}
