package coordinator

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	// batchConnections is how many requests of one kind are in flight to a broker, each on its own connection. A response waits for
	// its slowest partition, which would otherwise delay all other transactions.
	batchConnections = 3
	// batchWeight limits how many calls share a request.
	batchWeight = 2000
	// batchTimeout exceeds the time for which the receiver waits for a commit.
	batchTimeout = journal.CommitTimeout + time.Second
)

// SendFunc sends a request to the broker at an address, on the connection with a given name.
type SendFunc func(ctx context.Context, address, connection string, request kmsg.Request) (kmsg.Response, error)

// peers is the access to other brokers.
type peers struct {
	ctx     context.Context
	workers *loop.Group
	send    SendFunc
	image   func() *metadata.Image
}

// InternalAddress returns the address of a broker's INTERNAL listener, or false if it has none.
func InternalAddress(image *metadata.Image, id ident.NodeID) (string, bool) {
	if broker, registered := image.Broker(id); registered {
		if e, ok := broker.Endpoint(string(wire.Internal)); ok {
			return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), true
		}
	}
	return "", false
}

// partitionCodes has the error code, or 0, of each partition that a response lists.
type partitionCodes map[txn.Partition]int16

// call is one transaction's part of a request.
type call[K comparable, Q any] struct {
	// ctx withdraws the call unless it has been sent. done is then not called.
	ctx context.Context
	// key identifies the call in the response, so a request has it at most once.
	key   K
	entry Q
	// weight is the number of partitions, and more for a long id.
	weight int
	// done receives either codes or an error. It must not block.
	done func(partitionCodes, error)
}

// batcher combines the calls that wait for the same broker. It adds no delay: a call waits only while all connections are busy.
type batcher[K comparable, Q any] struct {
	peers
	name   string
	encode func([]Q) kmsg.Request
	decode func(kmsg.Response) (map[K]partitionCodes, error)

	mu     sync.Mutex
	queues map[string]*callQueue[K, Q] // by address, while a connection is busy
}

type callQueue[K comparable, Q any] struct {
	calls []call[K, Q]
	busy  [batchConnections]bool
}

func newBatcher[K comparable, Q any](p peers, name string, encode func([]Q) kmsg.Request, decode func(kmsg.Response) (map[K]partitionCodes, error)) *batcher[K, Q] {
	return &batcher[K, Q]{peers: p, name: name, encode: encode, decode: decode, queues: map[string]*callQueue[K, Q]{}}
}

var (
	errUnlisted = errors.New("the response omits the transaction")
	// errNotSent is wrapped by the error of a call that the broker cannot have received.
	errNotSent = errors.New("the request was not sent")
)

func (b *batcher[K, Q]) add(address string, c call[K, Q]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	q := b.queues[address]
	if q == nil {
		q = &callQueue[K, Q]{}
		b.queues[address] = q
	}
	q.calls = append(q.calls, c)
	if slot := slices.Index(q.busy[:], false); slot >= 0 {
		q.busy[slot] = true
		b.workers.Go(func() {
			for calls := b.take(address, slot); len(calls) > 0; calls = b.take(address, slot) {
				b.exchange(address, slot, calls)
			}
		})
	}
}

// take returns the calls of the next request. If there are none, it frees the connection.
func (b *batcher[K, Q]) take(address string, slot int) (taken []call[K, Q]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	q, keys, weight := b.queues[address], map[K]bool{}, 0
	q.calls = slices.DeleteFunc(q.calls, func(c call[K, Q]) bool {
		if c.ctx.Err() != nil {
			return true
		}
		if keys[c.key] || len(taken) > 0 && weight+c.weight > batchWeight {
			return false
		}
		taken, keys[c.key], weight = append(taken, c), true, weight+c.weight
		return true
	})
	if q.busy[slot] = len(taken) > 0; q.busy == [batchConnections]bool{} {
		delete(b.queues, address)
	}
	return taken
}

func (b *batcher[K, Q]) exchange(address string, slot int, calls []call[K, Q]) {
	entries := make([]Q, len(calls))
	for i, c := range calls {
		entries[i] = c.entry
	}
	ctx, cancel := context.WithTimeout(b.ctx, batchTimeout)
	defer cancel()
	var results map[K]partitionCodes
	response, err := b.send(ctx, address, b.name+"-"+strconv.Itoa(slot), b.encode(entries))
	if err == nil {
		results, err = b.decode(response)
	} else {
		notSent := fmt.Errorf("%w: %w", errNotSent, err)
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			err = notSent
		}
		// The broker may be gone. The waiting calls fail too, so that their owners can choose another.
		b.mu.Lock()
		waiting := b.queues[address].calls
		b.queues[address].calls = nil
		b.mu.Unlock()
		for _, c := range waiting {
			c.done(nil, notSent)
		}
	}
	for _, c := range calls {
		if codes, listed := results[c.key]; listed || err != nil {
			c.done(codes, err)
		} else {
			c.done(nil, errUnlisted)
		}
	}
}
