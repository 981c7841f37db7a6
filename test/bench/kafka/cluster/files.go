package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/test/nodes"
)

// AwaitRemoval waits until none of the nodes has a directory of the topic.
func AwaitRemoval(ctx context.Context, of []Node, topic string) error {
	return nodes.WaitFor(ctx, timeout, func(context.Context) error {
		for _, n := range of {
			left, err := filepath.Glob(filepath.Join(n.DataDir(), topic+"-*"))
			if err != nil {
				return err
			}
			if len(left) > 0 {
				return fmt.Errorf("%s of a deleted replica still exists", left[0])
			}
		}
		return nil
	})
}

// SegmentBytes returns the size of a topic's segments on the node.
func (n Node) SegmentBytes(topic string) (total int64, _ error) {
	err := n.eachSegment(topic, func(path string) error {
		info, err := os.Stat(path)
		if err == nil {
			total += info.Size()
		} else if errors.Is(err, fs.ErrNotExist) { // compaction has replaced it
			return nil
		}
		return err
	})
	return total, err
}

// Evict writes back a topic's segments on all nodes, and removes them from the page cache.
func (c *Cluster) Evict(topic string) error {
	for _, n := range c.Nodes {
		if err := n.eachSegment(topic, evictFile); err != nil {
			return err
		}
	}
	return nil
}

func evictFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Sync(); err != nil { // the kernel keeps dirty pages
		return err
	}
	return dropPages(file)
}

func (n Node) eachSegment(topic string, do func(path string) error) error {
	paths, err := filepath.Glob(filepath.Join(n.DataDir(), topic+"-*", "*.log"))
	for _, path := range paths {
		if err := do(path); err != nil {
			return err
		}
	}
	return err
}
