package nodes

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/procs"
)

// This file starts a highwater-node process without Kubernetes. It writes the command line, the configuration and the
// format permit that the operator would provide. For a cluster of such nodes, use test/nodes.

// ProcessAddresses are the host:port of a node's listeners. Only a voter uses Controller, and only a data node uses Internal
// and External.
type ProcessAddresses struct{ Controller, Internal, External, HTTP string }

// Process describes one node. Its files persist between its processes.
type Process struct {
	ID          int32
	DirectoryID string
	Voter, Data bool
	ProcessAddresses
	// Dir must exist. It holds the data directory, the permit and the log.
	Dir string
	// Config is the path of the configuration file, which the nodes of a cluster may share.
	Config string
}

// ProcessConfig returns the configuration of a cluster with the given voters. The caller may append further top-level keys.
func ProcessConfig(clusterID string, voters ...Process) (string, error) {
	config := fmt.Sprintf("clusterId: %s\nvoters:\n", clusterID)
	for _, n := range voters {
		host, port, err := net.SplitHostPort(n.Controller)
		if err != nil {
			return "", fmt.Errorf("controller address of node %d: %w", n.ID, err)
		}
		config += fmt.Sprintf("- {id: %d, directoryId: %s, host: %s, port: %s}\n", n.ID, n.DirectoryID, host, port)
	}
	return config, nil
}

// DataDir is the node's data directory.
func (n Process) DataDir() string { return filepath.Join(n.Dir, "data") }

// LogFile has the output of all the node's processes.
func (n Process) LogFile() string { return filepath.Join(n.Dir, "log") }

func (n Process) permitFile() string { return filepath.Join(n.Dir, "permit") }

// PermitFormat allows or forbids the node to format an empty data directory.
func (n Process) PermitFormat(allowed bool) error {
	var permit []byte
	if allowed {
		permit = []byte(n.DirectoryID)
	}
	return os.WriteFile(n.permitFile(), permit, 0o644)
}

// Start starts a process. The command is the path of highwater-node, optionally after a wrapper that executes it.
// The flags come last on the command line, so they override the generated ones.
func (n Process) Start(command []string, flags ...string) (*procs.Process, error) {
	output, err := os.OpenFile(n.LogFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer output.Close()
	return procs.Start(procs.Spec{
		Path: command[0], Args: slices.Concat(command[1:], n.args(), flags), Env: os.Environ(), Stdout: output, Stderr: output,
		PidFile: filepath.Join(n.Dir, "node"+procs.Suffix),
	})
}

func (n Process) args() []string {
	args := []string{
		"run", fmt.Sprintf("--node-id=%d", n.ID), "--config=" + n.Config, "--directory-id=" + n.DirectoryID,
		"--data-dir=" + n.DataDir(), "--format-permit-file=" + n.permitFile(), "--listener-http=" + n.HTTP,
	}
	var roles []string
	if n.Voter {
		roles = append(roles, "voter")
		args = append(args, "--listener-controller="+n.Controller, "--advertised-controller="+n.Controller)
	}
	if n.Data {
		roles = append(roles, "data")
		args = append(args, "--listener-internal="+n.Internal, "--advertised-internal="+n.Internal,
			"--listener-external="+n.External, "--advertised-external="+n.External)
	}
	return append(args, "--roles="+strings.Join(roles, ","))
}
