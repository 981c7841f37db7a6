package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	maxBatchBytes = 16 << 20
	loadTopic     = "load"
)

// limitedLauncher returns the command prefix that limits a node's memory: by a cgroup where one can be created, and
// otherwise by the node's flag. Peak RSS is checked in both cases.
func limitedLauncher() (launcher []string, cleanUp func() error) {
	dir, err := createCgroup()
	if err != nil {
		fmt.Printf("Limiting the node with --memory-limit-bytes (no cgroup: %v)\n", err)
		return []string{"/usr/bin/env", fmt.Sprint("HIGHWATER_MEMORY_LIMIT_BYTES=", limitBytes)}, func() error { return nil }
	}
	fmt.Println("Limiting the node with a cgroup")
	return []string{"/bin/sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(dir, "cgroup.procs")}, func() error { return os.Remove(dir) }
}

// createCgroup creates a child of this process's memory cgroup. Only cgroup v1 allows a limited child of a cgroup that
// has processes.
func createCgroup() (string, error) {
	own, err := findInFile("/proc/self/cgroup", `:memory:(.*)`)
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", own), "highwater-limits-")
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "memory.limit_in_bytes"), []byte(strconv.Itoa(limitBytes)), 0); err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	return dir, nil
}

// findInFile returns the first group of the first match of pattern.
func findInFile(path, pattern string) (string, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	match := regexp.MustCompile(pattern).FindSubmatch(content)
	if match == nil {
		return "", fmt.Errorf("%s has no line like %q", path, pattern)
	}
	return string(match[1]), nil
}

// target is the secured cluster of one scenario.
type target struct {
	*nodes.Cluster
	// broker is the node under test. Its External listener is anonymous, and the load on it is a super user's.
	broker *nodes.Node
	// tenantAddress is the broker's SCRAM listener.
	tenantAddress string
}

// layout is the cluster that a scenario runs against. The zero value is 1 node with both roles.
type layout struct {
	// smallVoter adds a dedicated voter with a quarter of the broker's memory limit.
	smallVoter bool
	// openFiles, if positive, lowers the nodes' limit on open files.
	openFiles int
	// transactions creates __transaction_state, and has the second tenant commit transactions too.
	transactions bool
	// queues enables share groups, and has the second tenant consume from one too.
	queues bool
}

func startTarget(bin, dir string, launcher []string, l layout) (*target, error) {
	options := nodes.Options{Bin: bin, Dir: dir, Voters: []int32{0}, Config: nodes.PageCache}
	if l.smallVoter {
		options.Brokers = []int32{1}
	}
	cluster, err := nodes.Prepare(options)
	if err != nil {
		return nil, err
	}
	if l.smallVoter {
		cluster.Voters[0].Extra.Flags = []string{fmt.Sprint("--memory-limit-bytes=", limitBytes/4)}
	}
	if l.openFiles > 0 {
		cluster.Launcher = []string{"/bin/sh", "-c", `ulimit -n "$0" && exec "$@"`, strconv.Itoa(l.openFiles)}
	}
	cluster.Launcher = append(cluster.Launcher, launcher...)
	cluster.EnforceACLs()
	t := &target{Cluster: cluster, broker: cluster.Brokers()[0]}
	if t.tenantAddress, err = t.broker.AddListener("TENANT", "mechanism=SCRAM-SHA-256"); err != nil {
		return nil, err
	}
	return t, cluster.Start()
}

// prepare creates the topics and the second tenant, and checks that the node has found its limit.
func prepare(ctx context.Context, node *nodes.Node) error {
	for _, topic := range []string{loadTopic, tenantName} {
		err := nodes.Eventually(ctx, "create topic "+topic, time.Minute, func(ctx context.Context) error {
			return createTopic(ctx, node.External, topic, 1)
		})
		if err != nil {
			return err
		}
	}
	if err := createTenant(ctx, node.External); err != nil {
		return fmt.Errorf("create the second tenant: %w", err)
	}
	limit, err := node.Metric(ctx, "highwater_memory_limit_bytes")
	if err == nil && limit != limitBytes {
		err = fmt.Errorf("the node plans with %.0f bytes, want %d", limit, limitBytes)
	}
	return err
}

// createTopic creates a topic and waits until all its partitions are served.
func createTopic(ctx context.Context, address, topic string, partitions int32) error {
	client, err := kadm.NewOptClient(kgo.SeedBrokers(address), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := client.CreateTopic(ctx, partitions, 1, map[string]*string{"max.message.bytes": new(strconv.Itoa(maxBatchBytes))}, topic); err != nil {
		return err
	}
	return nodes.WaitFor(ctx, 2*time.Minute, func(ctx context.Context) error {
		offsets, err := client.ListEndOffsets(ctx, topic)
		return errors.Join(err, offsets.Error())
	})
}

// peakRSS fails if the node has stopped or has exceeded the limit.
func peakRSS(node *nodes.Node) (int64, error) {
	peak, err := procs.PeakRSS(node.Pid())
	if err != nil {
		return 0, fmt.Errorf("the node has stopped: %w", err)
	}
	if peak > limitBytes {
		err = errors.New("peak RSS exceeds the limit")
	}
	return peak, err
}

// awaitReleased waits until the requests of all closed connections have returned their memory.
func awaitReleased(ctx context.Context, node *nodes.Node) error {
	return nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error {
		for _, pool := range []string{"client_bodies", "client_decoded", "client_fetches", "client_responses", "client_unsent", "client_send_buffers", "decompression"} {
			used, err := node.Metric(ctx, fmt.Sprintf("highwater_memory_pool_used_bytes{pool=%q}", pool))
			if err != nil {
				return err
			}
			if used != 0 {
				return fmt.Errorf("pool %s still has %.0f bytes reserved", pool, used)
			}
		}
		sessions, err := node.Metric(ctx, "highwater_queue_sessions")
		if err == nil && sessions != 0 {
			return fmt.Errorf("%.0f share sessions are still open", sessions)
		}
		return err
	})
}
