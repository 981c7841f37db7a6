// Package storeserver runs real object store servers on loopback for tests and benchmarks. It needs the source tree, whose
// hack/objstore/fetch.sh installs them.
package storeserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// Kind is a server program.
type Kind string

// The servers for S3, Azure and GCS. SeaweedFS can stall one of its first writes above 8 MiB for about 20 seconds, so a
// benchmark must warm it up.
const (
	SeaweedFS Kind = "seaweedfs"
	Azurite   Kind = "azurite"
	FakeGCS   Kind = "fakegcs"
)

const (
	host   = "127.0.0.1"
	bucket = "highwater"
)

// ErrNotRun means that the server cannot be installed on this machine.
var ErrNotRun = errors.New("NOT RUN")

// Server is a running server with 1 empty bucket.
type Server struct {
	// Config opens the bucket with static keys.
	Config cloud.Config
	// Process can be stopped and continued with signals, to cause an outage.
	Process *procs.Process

	leftovers []string
}

// launch describes how to run a server.
type launch struct {
	config    cloud.Config
	args, env []string
	// secret is the content of the credentials directory.
	secret map[string]string
	// leftovers are files that the server creates outside its directory.
	leftovers []string
	// createBucket is repeated until the server is ready.
	createBucket func(context.Context) error
}

// Start installs a server if needed, and returns once it accepts writes. Its data, credentials and log are kept in dir.
func Start(ctx context.Context, kind Kind, dir string) (*Server, error) {
	prepare, ok := map[Kind]func(data string, reserved *procs.Reservation) (launch, error){
		SeaweedFS: seaweedFS, Azurite: azurite, FakeGCS: fakeGCS,
	}[kind]
	if !ok {
		return nil, fmt.Errorf("unknown object store server %q", kind)
	}
	executable, err := install(ctx, kind)
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	data, credentials := filepath.Join(dir, "data"), filepath.Join(dir, "credentials")
	if err := errors.Join(os.MkdirAll(data, 0o700), os.MkdirAll(credentials, 0o700)); err != nil {
		return nil, err
	}
	var reserved procs.Reservation
	defer reserved.Release()
	l, err := prepare(data, &reserved)
	if err != nil {
		return nil, err
	}
	l.config.Bucket, l.config.CredentialsDir = bucket, credentials
	for name, content := range l.secret {
		if err := os.WriteFile(filepath.Join(credentials, name), []byte(content), 0o600); err != nil {
			return nil, err
		}
	}
	log, err := os.Create(filepath.Join(dir, "server.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	// The environment is minimal, so that a server finds none of the user's cloud credentials.
	process, err := procs.Start(procs.Spec{
		Path: executable, Args: l.args, Dir: dir, Env: append(l.env, "PATH="+os.Getenv("PATH"), "HOME="+dir), Stdout: log, Stderr: log,
	})
	if err != nil {
		return nil, err
	}
	server := &Server{l.config, process, l.leftovers}
	if err := server.awaitBucket(ctx, l.createBucket); err != nil {
		server.Stop()
		output, _ := os.ReadFile(log.Name())
		return nil, fmt.Errorf("starting %s: %w\n%s", kind, err, output[max(0, len(output)-2000):])
	}
	return server, nil
}

// ForTest starts a server that ends with the test. It fails the test if the server cannot be installed.
func ForTest(t testing.TB, kind Kind) *Server {
	t.Helper()
	server, err := Start(t.Context(), kind, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	return server
}

// Stop kills the server and waits for its end.
func (s *Server) Stop() {
	s.Process.Kill()
	<-s.Process.Done()
	for _, name := range s.leftovers {
		_ = os.Remove(name)
	}
}

func (s *Server) awaitBucket(ctx context.Context, create func(context.Context) error) error {
	store, err := cloud.Open(ctx, s.Config)
	if err != nil {
		return err
	}
	poll := wait.Poll{Within: 2 * time.Minute, Every: 100 * time.Millisecond, Exited: s.Process.Done()}
	if err := poll.Until(ctx, create); err != nil {
		return fmt.Errorf("creating the bucket: %w", err)
	}
	return poll.Until(ctx, func(ctx context.Context) error {
		if err := store.Put(ctx, "ready", strings.NewReader("ready"), 5); err != nil {
			return err
		}
		return store.Delete(ctx, "ready")
	})
}

func install(ctx context.Context, kind Kind) (string, error) {
	var stderr strings.Builder
	command := exec.CommandContext(ctx, filepath.Join(checkout.Root(), "hack", "objstore", "fetch.sh"), string(kind))
	command.Stderr = io.MultiWriter(os.Stderr, &stderr)
	path, err := command.Output()
	if _, why, ok := strings.Cut(stderr.String(), "NOT RUN: "); err != nil && ok {
		return "", fmt.Errorf("%w: %s", ErrNotRun, strings.TrimSpace(why))
	}
	if err != nil {
		return "", fmt.Errorf("installing %s: %w", kind, err)
	}
	return strings.TrimSpace(string(path)), nil
}

func reservePorts(reserved *procs.Reservation, count int) ([]string, error) {
	var ports []string
	for range count {
		port, err := reserved.TakeAny(host)
		if err != nil {
			return nil, err
		}
		ports = append(ports, strconv.Itoa(port))
	}
	return ports, nil
}

// setupClient leaves no idle connection for a test's check of leaked goroutines.
func setupClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
}
