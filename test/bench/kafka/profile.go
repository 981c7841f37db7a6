package kafka

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
)

const profileSeconds = 8

// profile repeats round while it records a CPU profile of each node, and saves them as dir/NAME-ID.pprof.
func profile(ctx context.Context, c *cluster.Cluster, dir, name string, round func() error) error {
	downloads, ctx := errgroup.WithContext(ctx)
	for _, n := range c.Nodes {
		downloads.Go(func() error {
			return saveProfile(ctx, n.Pprof, filepath.Join(dir, fmt.Sprintf("%s-%d.pprof", name, n.ID)))
		})
	}
	done := make(chan error, 1)
	go func() { done <- downloads.Wait() }()
	for len(done) == 0 {
		if err := round(); err != nil {
			return err
		}
	}
	return <-done
}

func saveProfile(ctx context.Context, address, path string) error {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", address, profileSeconds)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return fmt.Errorf("GET %s: %w", url, err)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s: %s", url, response.Status, body)
	}
	return writeFile(path, body)
}
