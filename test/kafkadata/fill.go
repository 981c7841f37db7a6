package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// fillKafka writes an ordinary topic, a compacted one and one with transactions.
func (p *proof) fillKafka(ctx context.Context, seed string) error {
	err := errors.Join(
		createTopic(ctx, seed, "orders", 2, map[string]string{"segment.bytes": "1048576", "retention.ms": "-1"}),
		createTopic(ctx, seed, "paid", 1, nil),
		createTopic(ctx, seed, "compacted", 1, map[string]string{
			"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "0",
		}))
	if err == nil {
		err = errors.Join(
			produce(ctx, seed, "orders", 2, 500, 0),
			produce(ctx, seed, "compacted", 1, 1200, 40),
			commitAndAbort(ctx, seed, "paid"))
	}
	if err != nil {
		return err
	}
	return wait.Poll{Within: time.Minute, Every: 200 * time.Millisecond}.Until(ctx, func(context.Context) error {
		raw, err := os.ReadFile(filepath.Join(p.kafka.DataDir(), "cleaner-offset-checkpoint"))
		if err != nil {
			return err
		}
		if !strings.Contains(string(raw), "compacted 0 ") {
			return fmt.Errorf("the topic is not compacted yet: cleaner-offset-checkpoint has %q", raw)
		}
		return nil
	})
}
