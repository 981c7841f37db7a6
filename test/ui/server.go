package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/test/devcluster"
)

// server is a running highwater ui.
type server struct {
	process *procs.Process
	url     string
}

func serve(p *devcluster.Proof, args ...string) (*server, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer read.Close()
	process, err := procs.Start(procs.Spec{
		Path: filepath.Join(p.Options.Bin, "highwater"), Args: append([]string{"ui", "--kubeconfig", p.Kubeconfig}, args...),
		Env: os.Environ(), Stdout: write, Stderr: os.Stderr,
	})
	write.Close()
	if err != nil {
		return nil, err
	}
	url, err := bufio.NewReader(read).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("highwater ui printed no URL: %w", err)
	}
	return &server{process, strings.TrimSpace(url)}, nil
}

func (s *server) stop() { s.process.Stop(10 * time.Second) }
