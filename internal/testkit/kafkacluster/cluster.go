package kafkacluster

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"
)

// Authorizer has the properties that enforce ACLs. Clients of plaintext listeners are super users.
const Authorizer = `authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
`

// singleNode lets Kafka create its internal topics with 1 broker.
const singleNode = `offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`

// Options describe a Cluster.
type Options struct {
	Dir string
	// Size is 1, or at least 3.
	Size int
	// Free returns an unused host:port.
	Free func() (string, error)
	// Listeners are "NAME:PROTOCOL", or a protocol that is also the name. Replication uses the first.
	Listeners []string
	// ControllerProtocol is that of the additional listener CONTROLLER. It defaults to PLAINTEXT.
	ControllerProtocol string
	// DynamicQuorum leaves the voters to Format's arguments, such as --standalone (KIP-853).
	DynamicQuorum bool
	// Properties override the generated ones.
	Properties string
	Env        []string
}

// Cluster has nodes with ids from 1 that are both brokers and voters.
type Cluster []*Node

// New chooses the addresses and properties of a cluster. Call Format next, and start each node.
func New(o Options) (c Cluster, _ error) {
	var names, protocols, voters []string
	for _, listener := range append([]string{"CONTROLLER:" + cmp.Or(o.ControllerProtocol, "PLAINTEXT")}, o.Listeners...) {
		name, protocol, _ := strings.Cut(listener, ":")
		names = append(names, name)
		protocols = append(protocols, name+":"+cmp.Or(protocol, name))
	}
	for id := 1; id <= o.Size; id++ {
		n := &Node{Dir: filepath.Join(o.Dir, fmt.Sprint("kafka-", id)), Env: o.Env, Addresses: map[string]string{}}
		var urls []string
		for _, name := range names {
			address, err := o.Free()
			if err != nil {
				return nil, err
			}
			n.Addresses[name] = address
			urls = append(urls, name+"://"+address)
		}
		// Kafka 3.0 needs the advertised listeners, and rejects CONTROLLER among them.
		n.Properties = fmt.Sprintf(`process.roles=broker,controller
node.id=%d
listeners=%s
advertised.listeners=%s
listener.security.protocol.map=%s
controller.listener.names=CONTROLLER
inter.broker.listener.name=%s
`, id, strings.Join(urls, ","), strings.Join(urls[1:], ","), strings.Join(protocols, ","), names[1])
		voters = append(voters, fmt.Sprintf("%d@%s", id, n.Addresses["CONTROLLER"]))
		c = append(c, n)
	}
	shared := "controller.quorum.voters=" + strings.Join(voters, ",") + "\n"
	if o.DynamicQuorum {
		shared = "controller.quorum.bootstrap.servers=" + strings.Join(c.Addresses("CONTROLLER"), ",") + "\n"
	}
	if o.Size == 1 {
		shared += singleNode
	}
	for _, n := range c {
		n.Properties += shared + o.Properties
	}
	return c, nil
}

// Addresses returns each node's host:port of a listener.
func (c Cluster) Addresses(listener string) (addresses []string) {
	for _, n := range c {
		addresses = append(addresses, n.Addresses[listener])
	}
	return addresses
}

// Format formats the nodes concurrently.
func (c Cluster) Format(ctx context.Context, clusterID string, args ...string) error {
	var group errgroup.Group
	for _, n := range c {
		group.Go(func() error { return n.Format(ctx, clusterID, args...) })
	}
	return group.Wait()
}
