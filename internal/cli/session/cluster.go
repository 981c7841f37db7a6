package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/internal/wire"
)

// NodeTimeout bounds connecting to a node, and a request that the node can serve immediately. It allows for the round
// trips of a new tunnel over a slow link.
const NodeTimeout = 8 * time.Second

// Cluster is the connection to the nodes of one ReplicaSet. All options for connecting to nodes belong here.
type Cluster struct {
	// ReplicaSet is the object as Connect read it, or as passed to Update. For a tenant, it is a StandIn.
	ReplicaSet *resolved.ReplicaSet
	// Kube is the Session's client.
	Kube client.WithWatch
	// Dialer opens Kafka protocol connections to the CONTROLLER and INTERNAL listeners, as the viewer.
	Dialer *wire.Dialer

	// names provides the name and namespace to connections, which run concurrently with Update.
	names    *resolved.ReplicaSet
	config   *rest.Config
	local    LocalCluster
	follower *follower

	peerTLS atomic.Bool
	viewer  viewer

	flags      clientFlags
	notices    io.Writer
	completing bool
	connector  *connector // set by Kafka
	logins     loginFailures
	queries    queryClient
}

// Connect reads a ReplicaSet as Session.ReplicaSet does, or else acts as a tenant; see Cluster.Tenant. It contacts no node
// yet. The caller must call Close.
func (s *Session) Connect(ctx context.Context, name string) (*Cluster, error) {
	rs, err := s.ReplicaSet(ctx, name)
	if tenant, is := errors.AsType[*TenantError](err); is {
		rs = StandIn(tenant.ReplicaSet, tenant.Namespace)
	} else if err != nil {
		return nil, err
	} else if s.HasTenantFlags() {
		return nil, Usagef("--user, --command-config and --listener apply to this command only in a tenant's namespace; omit them, or pass --namespace")
	}
	return s.ConnectTo(ctx, rs)
}

// ConnectTo is Connect for a ReplicaSet that the caller has read, in any namespace.
func (s *Session) ConnectTo(ctx context.Context, rs *resolved.ReplicaSet) (*Cluster, error) {
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	config, err := s.restConfig()
	if err != nil {
		return nil, err
	}
	c := &Cluster{ReplicaSet: rs, Kube: kube, names: rs.DeepCopy(), config: config, flags: s.clientFlags, notices: s.ErrOut, completing: s.completing}
	c.peerTLS.Store(peersUseTLS(rs))
	if s.FindLocal != nil {
		c.local = s.FindLocal(ctx, s.kubeconfigOf(config.Host), config.Host)
	}
	c.Dialer = &wire.Dialer{
		DialContext: c.DialContext, Secure: c.securePeer, Timeout: NodeTimeout,
		ClientID: clientID, SoftwareName: clientID, SoftwareVersion: buildinfo.Version,
	}
	return c, nil
}

// Hibernated reports whether a cluster has stopped on request, and has not been asked to wake.
func Hibernated(rs *resolved.ReplicaSet) bool { return rs.Spec.Hibernate && apiview.Hibernated(rs) }

// checkAwake explains why no node of a hibernated cluster would respond.
func (c *Cluster) checkAwake() error {
	if rs := c.ReplicaSet; Hibernated(rs) {
		return fmt.Errorf("ReplicaSet %s is hibernated; set spec.hibernate to false", rs.Name)
	}
	return nil
}

// kubeconfigOf returns the file that defines a server, or "" if none does.
func (s *Session) kubeconfigOf(server string) string {
	raw, _ := s.kube.ToRawKubeConfigLoader().RawConfig() // restConfig has reported any error.
	for _, cluster := range raw.Clusters {
		if cluster.Server == server {
			return cluster.LocationOfOrigin
		}
	}
	return ""
}

// Update replaces ReplicaSet with a later state of the object, for a command that runs for a long time.
func (c *Cluster) Update(rs *resolved.ReplicaSet) {
	old := c.ReplicaSet
	c.ReplicaSet = rs
	useTLS := peersUseTLS(rs)
	if c.peerTLS.Swap(useTLS) != useTLS || rs.Status.ClusterID != old.Status.ClusterID || rs.Spec.Quorum.Voters != old.Spec.Quorum.Voters {
		c.Close() // The next call of Metadata starts over.
	}
}

// Close stops following the metadata log. The clients that Kafka has returned are closed separately.
func (c *Cluster) Close() {
	c.queries.close()
	if c.follower != nil {
		c.follower.stop()
		c.follower = nil
	}
}

// addresses returns a port's address on each node that has a role, ready nodes first. The status knows the nodes that
// are being removed, and the spec knows the nodes of a ReplicaSet without a status.
func (c *Cluster) addresses(has func(hwv1alpha1.NodeRole) bool, port int32) []string {
	var addresses []string
	add := func(id int32, role hwv1alpha1.NodeRole) {
		if address := c.Address(id, port); has(role) && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	for _, ready := range []bool{true, false} {
		for _, node := range c.ReplicaSet.Status.Nodes {
			if node.PodReady == ready {
				add(node.ID, node.Role)
			}
		}
	}
	for _, node := range specs.Nodes(c.ReplicaSet) {
		add(node.ID, node.Role)
	}
	return addresses
}
