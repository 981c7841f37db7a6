package nodes

import (
	"slices"
)

// Options describe a cluster.
type Options struct {
	// Bin and Dir are those of Cluster.
	Bin, Dir string
	// Voters and Brokers are node ids. Without Brokers, the voters have both roles.
	Voters, Brokers []int32
	// Config is appended to the nodes' configuration file.
	Config string
	// Flags are added to every node's command line.
	Flags []string
}

// Prepare creates and configures the nodes, so that the caller can adjust them before Cluster.Start.
func Prepare(o Options) (*Cluster, error) {
	create := New
	if len(o.Brokers) == 0 {
		create = NewCombined
	}
	c, err := create(o.Bin, o.Dir, o.Voters...)
	if err != nil {
		return nil, err
	}
	for _, id := range o.Brokers {
		if _, err := c.AddData(id); err != nil {
			return nil, err
		}
	}
	for _, n := range c.All() {
		n.Extra.Flags = slices.Clone(o.Flags)
	}
	return c, c.Configure(o.Config)
}

// Start prepares and starts a cluster.
func Start(o Options) (*Cluster, error) {
	c, err := Prepare(o)
	if err != nil {
		return nil, err
	}
	return c, c.Start()
}

// Start starts all nodes, and does not wait until they serve. After an error, none runs.
func (c *Cluster) Start() error {
	err := start(slices.Concat(c.Voters, c.Data))
	if err != nil {
		c.Crash()
	}
	return err
}

// Brokers returns the nodes that hold data, including such voters.
func (c *Cluster) Brokers() []*Node {
	return slices.DeleteFunc(c.All(), func(n *Node) bool { return !n.Data })
}

// Seeds returns the addresses of the brokers' EXTERNAL listeners.
func (c *Cluster) Seeds() (seeds []string) {
	for _, n := range c.Brokers() {
		seeds = append(seeds, n.External)
	}
	return seeds
}

// PageCache is the configuration with which brokers on one machine acknowledge records as they do on separate hosts, and
// as Kafka does: without fsync.
const PageCache = "defaults: {flush: PageCache}\n"
