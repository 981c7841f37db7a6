package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/google/go-cmp/cmp"

	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/internal/testkit/program"
)

func main() {
	bin := flag.String("bin", "bin", "directory with highwater")
	flag.Parse()
	program.Main("kafka-import", func(ctx context.Context) error { return run(ctx, *bin) })
}

func run(ctx context.Context, bin string) error {
	binary, err := filepath.Abs(filepath.Join(bin, "highwater"))
	if err := errors.Join(err, kafkacluster.Fetch(ctx)); err != nil {
		return err
	}
	return program.InTempDir("kafka-import", func(dir string) error { return check(ctx, binary, dir) })
}

func check(ctx context.Context, binary, dir string) error {
	k, err := startKafka(ctx, dir)
	if err != nil {
		return err
	}
	defer k.Crash()
	if err := k.populate(ctx); err != nil {
		return err
	}
	// The broker applies what populate wrote after the controller has acknowledged it.
	if err := k.await(ctx, func() error { return scenarios[0].run(ctx, binary, k) }); err != nil {
		return err
	}
	var failures []error
	for _, s := range scenarios {
		if err := s.run(ctx, binary, k); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", s.name, err))
		} else {
			fmt.Println("ok ", s.name)
		}
	}
	return errors.Join(failures...)
}

func (s scenario) run(ctx context.Context, binary string, k *kafka) error {
	if err := os.WriteFile(filepath.Join(k.dir, "client.properties"), []byte(s.properties), 0o600); err != nil {
		return err
	}
	var stdout, stderr strings.Builder
	command := exec.CommandContext(ctx, binary, "import", "-r", "logs", "--bootstrap-server", k.Addresses[s.listener], "--command-config", "client.properties")
	command.Dir, command.Stdout, command.Stderr = k.dir, &stdout, &stderr
	if err := command.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		return err
	}
	if diff := cmp.Diff(s.stdout, stdout.String()); diff != "" {
		return fmt.Errorf("stdout (-want +got):\n%s%s", diff, &stderr)
	}
	if code := command.ProcessState.ExitCode(); code != s.code || !strings.Contains(stderr.String(), s.stderr) || strings.Contains(stderr.String(), password) {
		return fmt.Errorf("want exit code %d, no password, and on stderr:\n%s\ngot exit code %d and:\n%s", s.code, s.stderr, code, &stderr)
	}
	return nil
}
