package ui

import (
	"context"
	"io"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// kafka is a client that logs in when it is first needed, and again after a failure. The page therefore starts while
// no broker runs, and outlasts a change of the password or the listeners.
type kafka struct {
	mu         sync.Mutex
	session    session.Session
	replicaSet string
	client     *kgo.Client
}

func newKafka(s *session.Session, replicaSet string) *kafka {
	k := &kafka{session: *s, replicaSet: replicaSet}
	k.session.ErrOut = io.Discard // Each login would print which User it uses.
	return k
}

// withKafka calls use with the client. It is safe for concurrent use.
func withKafka[T any](ctx context.Context, k *kafka, use func(context.Context, *kgo.Client) (T, error)) (result T, err error) {
	client, err := k.login(ctx)
	if err != nil {
		return result, err
	}
	if result, err = use(ctx, client); err != nil {
		k.drop(client)
	}
	return result, err
}

func (k *kafka) login(ctx context.Context) (*kgo.Client, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		return k.client, nil
	}
	c, err := k.session.Connect(ctx, k.replicaSet)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	k.client, err = c.Kafka(ctx, kgo.RequestRetries(1)) // The page retries anyway.
	return k.client, err
}

func (k *kafka) drop(client *kgo.Client) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client == client {
		k.client = nil
		client.Close()
	}
}

func (k *kafka) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		k.client.Close()
	}
}
