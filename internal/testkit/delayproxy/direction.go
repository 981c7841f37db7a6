package delayproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	blockBytes = 256 << 10
	maxBlocks  = 256
	maxChunks  = 4096
	// minReadBytes is the least space that is worth another read into a block.
	minReadBytes = 32 << 10
)

// block holds successive reads, so the proxy neither allocates nor copies for a read.
type block [blockBytes]byte

var blockPool = sync.Pool{New: func() any { return new(block) }}

// chunk is the result of one read.
type chunk struct {
	data []byte
	err  error
	due  time.Time
	full *block // set in the last chunk of a block
}

// direction carries the bytes of one side of a connection, and then its end.
type direction struct {
	from, to *net.TCPConn
	oneWay   *atomic.Int64
	bytes    *atomic.Int64
	queue    chan chunk
	blocks   chan struct{} // has an element for each full block in queue
}

func (d *direction) receive(ctx context.Context) {
	current, used := blockPool.Get().(*block), 0
	for {
		n, err := d.from.Read(current[used:])
		d.bytes.Add(int64(n))
		c := chunk{data: current[used : used+n], err: err, due: time.Now().Add(time.Duration(d.oneWay.Load()))}
		if used += n; blockBytes-used < minReadBytes {
			if !send(ctx, d.blocks, struct{}{}) {
				return
			}
			c.full, current, used = current, blockPool.Get().(*block), 0
		}
		if !send(ctx, d.queue, c) || err != nil {
			return
		}
	}
}

// deliver returns nil after it has forwarded an orderly end, which leaves the other direction open.
func (d *direction) deliver(ctx context.Context) error {
	timer, err := newTimer(ctx)
	if err != nil {
		return err
	}
	for {
		var c chunk
		select {
		case c = <-d.queue:
		case <-ctx.Done():
			return ctx.Err()
		}
		if wait := time.Until(c.due); wait > 0 {
			if err := timer.sleep(wait); err != nil {
				return err
			}
		}
		if _, err := d.to.Write(c.data); err != nil {
			return err
		}
		if c.full != nil {
			blockPool.Put(c.full)
			<-d.blocks
		}
		switch {
		case errors.Is(c.err, io.EOF):
			return d.to.CloseWrite()
		case c.err != nil:
			return c.err
		}
	}
}

func send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}
