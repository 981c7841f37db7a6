package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	rackPollInterval = 100 * time.Millisecond
	// rackTimeout is half of what the pod's startup probe allows, so that the log has the reason for a restart.
	rackTimeout = 5 * time.Minute
)

// resolveRack returns --rack, or else waits for the rack in --rack-file.
func resolveRack(ctx context.Context, rack, file string, logger *slog.Logger) (string, error) {
	if rack != "" || file == "" {
		return rack, nil
	}
	ctx, cancel := context.WithTimeout(ctx, rackTimeout)
	defer cancel()
	ticker := time.NewTicker(rackPollInterval)
	defer ticker.Stop()
	logger.Info("waiting for the rack", "file", file)
	for {
		content, err := os.ReadFile(file)
		if err != nil {
			return "", &usageError{fmt.Errorf("--rack-file: %w", err)}
		}
		if rack, assigned := nodeapi.ParseRack(string(content)); assigned {
			if rack == "" {
				logger.Warn("starting without a rack; see the ReplicaSet's Progressing condition", "reason", string(content))
			}
			return rack, nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return "", fmt.Errorf("--rack-file %s is still empty; check that the operator is running: %w", file, ctx.Err())
		}
	}
}
