package ui

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

// kafka is a client that logs in when it is first needed, and again after a failure. The page therefore starts while
// no broker runs, and outlasts a change of the password or the listeners.
type kafka struct {
	mu         sync.Mutex
	session    session.Session
	replicaSet string
	client     *sharedClient
}

// sharedClient is closed once it has been dropped and its reads have ended.
type sharedClient struct {
	*kgo.Client
	reads sync.WaitGroup
}

func newKafka(s *session.Session, replicaSet string) *kafka {
	k := &kafka{session: *s, replicaSet: replicaSet}
	k.session.ErrOut = io.Discard // Each login would print which User it uses.
	return k
}

// withKafka calls use with the client. It is safe for concurrent use.
func withKafka[T any](ctx context.Context, k *kafka, use func(context.Context, *kgo.Client) (T, error)) (result T, err error) {
	client, err := k.acquire(ctx)
	if err != nil {
		return result, err
	}
	defer client.reads.Done()
	if result, err = use(ctx, client.Client); err != nil && !errors.Is(err, brokerquery.ErrUnsupported) {
		k.drop(client)
	}
	return result, err
}

// acquire logs in if necessary, and adds a read.
func (k *kafka) acquire(ctx context.Context) (*sharedClient, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client == nil {
		c, err := k.session.Connect(ctx, k.replicaSet)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		client, err := c.Kafka(ctx, kgo.RequestRetries(1)) // The page retries anyway.
		if err != nil {
			return nil, err
		}
		k.client = &sharedClient{Client: client}
	}
	k.client.reads.Add(1)
	return k.client, nil
}

func (k *kafka) drop(client *sharedClient) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client == client {
		k.client = nil
		go func() {
			client.reads.Wait()
			client.Close()
		}()
	}
}

func (k *kafka) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		k.client.Close()
	}
}
