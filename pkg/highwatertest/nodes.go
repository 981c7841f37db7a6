package highwatertest

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/localkube/fault"
)

// Bootstrap returns the sorted host:port addresses of the brokers of rs, for port 9092 or else the lowest client port. Use
// them instead of status.listeners, because envtest has no cluster DNS. An address survives Kill but changes when the pod is deleted.
func (c *Cluster) Bootstrap(ctx context.Context, rs *hwv1alpha1.ReplicaSet) ([]string, error) {
	var pods corev1.PodList
	if err := c.client.List(ctx, &pods, client.InNamespace(rs.Namespace), client.MatchingLabels{specs.LabelReplicaSet: rs.Name}); err != nil {
		return nil, err
	}
	var addresses []string
	for i := range pods.Items {
		served := specs.ServedListeners(&pods.Items[i])
		if len(served) == 0 {
			continue
		}
		port := served[0].Port
		if slices.ContainsFunc(served, func(l specs.ServedListener) bool { return l.Port == hwv1alpha1.DefaultOpenPort }) {
			port = hwv1alpha1.DefaultOpenPort
		}
		if address, ok := c.local.PodAddress(rs.Namespace, pods.Items[i].Name, specs.ListenerPortName(port)); ok {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("ReplicaSet %s/%s has no running broker; wait until it is Ready", rs.Namespace, rs.Name)
	}
	slices.Sort(addresses)
	return addresses, nil
}

// Isolate blocks all traffic between a node and the other nodes and the operator, until Heal. The controller fences an
// isolated broker after about 3 s. Kafka clients can still reach it.
func (c *Cluster) Isolate(rs *hwv1alpha1.ReplicaSet, nodeID int32) error {
	pod, err := c.podOf(rs, nodeID)
	if err != nil {
		return err
	}
	c.local.Faults().Cut(pod, fault.Any, fault.Any, false)
	return nil
}

// Heal reverts Isolate.
func (c *Cluster) Heal(rs *hwv1alpha1.ReplicaSet, nodeID int32) error {
	pod, err := c.podOf(rs, nodeID)
	if err != nil {
		return err
	}
	c.local.Faults().Heal(pod, fault.Any, fault.Any, false)
	return nil
}

// Kill sends SIGKILL to a node, which then restarts with the same volume and address. The restart can be faster than a
// poll of the status: wait for a higher leader epoch, or use Isolate to keep a broker out of the ISR.
func (c *Cluster) Kill(rs *hwv1alpha1.ReplicaSet, nodeID int32) error {
	pod, err := c.podOf(rs, nodeID)
	if err != nil {
		return err
	}
	_, err = localkube.Signal(c.Dir(), pod, localkube.Kill)
	return err
}

// podOf returns namespace/name of a node's running pod.
func (c *Cluster) podOf(rs *hwv1alpha1.ReplicaSet, nodeID int32) (string, error) {
	name := specs.PodName(rs, nodeID)
	if _, ok := c.local.PodAddress(rs.Namespace, name, "http"); !ok {
		return "", fmt.Errorf("ReplicaSet %s/%s has no running node %d; status.nodes lists the IDs", rs.Namespace, rs.Name, nodeID)
	}
	return rs.Namespace + "/" + name, nil
}
