package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/test/bench/kafka/floor"
	"github.com/highwater-io/highwater/test/nodes"
)

// FloorCommand is the first argument with which this program runs as a node of the floor. The second is a
// floor.Config in JSON.
const FloorCommand = "floor-node"

type floorNode struct {
	config floor.Config
	*procs.Process
}

func (c *Cluster) configureFloor() error {
	addresses := make([]string, Size)
	if err := freeAddresses(nodes.NewAddresses(), &addresses[0], &addresses[1], &addresses[2]); err != nil {
		return err
	}
	for id, address := range addresses {
		config := floor.Config{Dir: filepath.Join(c.Dir, fmt.Sprintf("floor-%d", id)), Addresses: addresses, ID: id}
		if err := os.Mkdir(config.Dir, 0o755); err != nil {
			return err
		}
		c.Nodes = append(c.Nodes, Node{Process: &floorNode{config: config}, ID: int32(id), Address: address})
	}
	return nil
}

func (n *floorNode) Start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	config, err := json.Marshal(n.config)
	if err != nil {
		return err
	}
	n.Process, err = procs.Start(procs.Spec{Path: self, Args: []string{FloorCommand, string(config)}, Stderr: os.Stderr})
	return err
}

func (n *floorNode) Crash() {
	if n.Process != nil {
		n.Kill()
		<-n.Done()
		n.Process = nil
	}
}

func (n *floorNode) DataDir() string { return n.config.Dir }
