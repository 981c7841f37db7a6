package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// userShell prepares a script as the second terminal of the quick start does, and keeps its files out of the checkout.
const userShell = `eval "$(bin/highwater dev env)"; PATH=$PWD/bin:$PATH; cd "$HIGHWATER_DEV_DIR"` + "\n"

// session runs shell commands against the local cluster in a temporary directory.
type session struct{ dir string }

// withQuickStart runs the two terminals of the quick start, calls use, and removes the cluster.
func withQuickStart(ctx context.Context, readme *page, use func(session) error) error {
	terminals := slices.DeleteFunc(slices.Clone(readme.blocks), func(b block) bool { return b.section != "quick-start" })
	if len(terminals) != 2 {
		return fmt.Errorf("%s: the quick start has %d code blocks, want one for each of 2 terminals", readme.path, len(terminals))
	}
	dir, err := os.MkdirTemp("", "doccheck")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := session{dir}
	stop, err := s.startCluster(ctx, terminals[0].text)
	if err != nil {
		return fmt.Errorf("quick start, first terminal: %w", err)
	}
	defer stop()
	out, err := s.run(ctx, terminals[1].text, "")
	if err != nil {
		return fmt.Errorf("quick start, second terminal: %w", err)
	}
	if !slices.Contains(strings.Split(out, "\n"), "hello") {
		return fmt.Errorf("the quick start did not consume its record:\n%s", out)
	}
	fmt.Println("ok: quick start")
	return use(s)
}

// startCluster runs script in the background and waits until the cluster is up.
func (s session) startCluster(ctx context.Context, script string) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	banner := &bannerWriter{up: make(chan struct{})}
	cmd := s.shell(ctx, script)
	cmd.Stdout, cmd.Stderr = banner, banner
	exited := make(chan error, 1)
	go func() { exited <- cmd.Run() }()
	select {
	case <-banner.up:
		return func() { cancel(); <-exited }, nil //nolint:errcheck // the script exits because it was cancelled
	case err := <-exited:
		cancel()
		return nil, errors.Join(errors.New("exited before the cluster was up"), err)
	case <-time.After(wait.Scaled(30 * time.Minute)): // the first start may build the API server
		cancel()
		return nil, errors.Join(errors.New("timed out waiting for the cluster"), <-exited)
	}
}

// bannerWriter prints the output of highwater dev up until its usage hint appears, and then closes up.
type bannerWriter struct {
	up     chan struct{}
	output string
	done   bool
}

func (w *bannerWriter) Write(p []byte) (int, error) {
	if w.done {
		return len(p), nil
	}
	w.output += string(p)
	if w.done = strings.Contains(w.output, "export KUBECONFIG="); w.done {
		close(w.up)
	}
	return os.Stdout.Write(p)
}

func (s session) run(ctx context.Context, script, stdin string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(5*time.Minute))
	defer cancel()
	cmd := s.shell(ctx, script)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%w\n%s", err, out)
	}
	return string(out), nil
}

// shell prepares a script that cannot see the user's kubeconfig. Cancelling ctx terminates its process group.
func (s session) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Env = append(os.Environ(), "HIGHWATER_DEV_DIR="+s.dir, "KUBECONFIG="+filepath.Join(s.dir, "kubeconfig"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 2 * time.Minute
	return cmd
}
