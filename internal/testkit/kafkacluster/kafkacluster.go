package kafkacluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/procs"
)

const runScript = "hack/kafka/run.sh"

// Command returns the command that runs one of Kafka's classes, with env added to this process's environment.
func Command(ctx context.Context, env []string, class string, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, runScript, append([]string{class}, args...)...)
	command.Env = append(os.Environ(), env...)
	return command
}

// Node is a Kafka node, of which one process runs at a time.
type Node struct {
	// Dir holds the node's configuration, output and data.
	Dir string
	// Properties is the text of server.properties. Configure adds log.dirs. Of 2 lines with the same key, the later applies.
	Properties string
	// Env is added to the environment of the server process.
	Env []string
	// Addresses has the host:port of each listener of a Cluster's node, by name.
	Addresses map[string]string
	// Process is nil before Start and after Crash.
	*procs.Process
}

// Configure writes the node's configuration. It is enough for a data directory that is already formatted.
func (n *Node) Configure() error {
	properties := "log.dirs=" + n.DataDir() + "\n" + n.Properties
	return errors.Join(os.MkdirAll(n.Dir, 0o755), os.WriteFile(n.PropertiesFile(), []byte(properties), 0o600))
}

// Format writes the node's configuration and formats its data directory. The arguments go to StorageTool.
func (n *Node) Format(ctx context.Context, clusterID string, args ...string) error {
	if err := n.Configure(); err != nil {
		return err
	}
	args = append([]string{"format", "-t", clusterID, "-c", n.PropertiesFile()}, args...)
	if output, err := Command(ctx, nil, "kafka.tools.StorageTool", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("format %s: %w: %s", n.Dir, err, output)
	}
	return nil
}

// Start starts the process of a formatted node, and does not wait until it serves.
func (n *Node) Start() error {
	output, err := os.OpenFile(n.Log(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer output.Close()
	n.Process, err = procs.Start(procs.Spec{
		Path: runScript, Args: []string{"kafka.Kafka", n.PropertiesFile()}, Env: append(os.Environ(), n.Env...),
		Stdout: output, Stderr: output,
	})
	return err
}

// Crash kills the node's process, if one runs, and waits until it has exited.
func (n *Node) Crash() {
	if n.Process != nil {
		n.Kill()
		<-n.Done()
		n.Process = nil
	}
}

// DataDir is the node's log directory.
func (n *Node) DataDir() string { return filepath.Join(n.Dir, "data") }

// Log is the file with the output of the node's processes.
func (n *Node) Log() string { return filepath.Join(n.Dir, "kafka.log") }

// PropertiesFile is the file that Configure writes.
func (n *Node) PropertiesFile() string { return filepath.Join(n.Dir, "server.properties") }
