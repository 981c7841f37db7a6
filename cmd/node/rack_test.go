package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func writeRack(t *testing.T, file, content string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestBrokerWaitsForItsRack(t *testing.T) {
	for content, want := range map[string]string{"zone-a": "zone-a", "none\n": "none", nodeapi.RackLabelMissing: "", nodeapi.RackNodeUnreadable: ""} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "rack")
			writeRack(t, file, "")
			result := make(chan string, 1)
			go func() {
				rack, err := resolveRack(t.Context(), "", file, slog.New(slog.DiscardHandler))
				if err != nil {
					t.Error(err)
				}
				result <- rack
			}()
			synctest.Wait()
			if len(result) > 0 {
				t.Fatal("the broker did not wait")
			}
			writeRack(t, file, content)
			if got := <-result; got != want {
				t.Errorf("%q: got rack %q, want %q", content, got, want)
			}
		})
	}
}

func TestRackFileThatStaysEmptyOrIsMissingIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, logger := filepath.Join(t.TempDir(), "rack"), slog.New(slog.DiscardHandler)
		var usage *usageError
		if _, err := resolveRack(t.Context(), "", file, logger); !errors.As(err, &usage) {
			t.Errorf("missing file: got %v", err)
		}
		writeRack(t, file, "")
		if _, err := resolveRack(t.Context(), "", file, logger); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("empty file: got %v", err)
		}
		if rack, err := resolveRack(t.Context(), "explicit", file, logger); rack != "explicit" || err != nil {
			t.Errorf("with --rack: got %q, %v", rack, err)
		}
	})
}
