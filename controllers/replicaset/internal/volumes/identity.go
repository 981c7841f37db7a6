package volumes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// startedClusterID returns the id of the cluster that rs has started. From then on the id never changes.
func startedClusterID(rs *resolved.ReplicaSet) (ident.UUID, bool) {
	formatted := slices.ContainsFunc(rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.Formatted })
	id, err := ident.ParseUUID(rs.Status.ClusterID)
	return id, err == nil && (formatted || rs.Status.Quorum != nil)
}

// chooseClusterID decides which cluster rs runs, given the PVCs that carry its name. The error is a message for the
// administrator.
func chooseClusterID(rs *resolved.ReplicaSet, claims []observed.Claim) (ident.UUID, error) {
	if id, started := startedClusterID(rs); started {
		return id, nil
	}
	clusters := map[string][]observed.Claim{}
	for _, c := range claims {
		if c.BoundTo(rs) || !c.AwaitsDeletion() {
			clusters[c.ClusterID.String()] = append(clusters[c.ClusterID.String()], c)
		}
	}
	var chosen []observed.Claim
	switch {
	case rs.Spec.Adopt != nil:
		if chosen = clusters[rs.Spec.Adopt.ClusterID]; chosen == nil {
			return ident.UUID{}, fmt.Errorf("no PVC belongs to cluster %s: restore its PVCs, or correct or remove spec.adopt.clusterId; found %s",
				rs.Spec.Adopt.ClusterID, describeClusters(clusters))
		}
	case len(clusters) == 0:
		return specs.ClusterID(rs.UID), nil
	case len(clusters) == 1:
		chosen = clusters[slices.Sorted(maps.Keys(clusters))[0]]
	default:
		return ident.UUID{}, fmt.Errorf("the retained PVCs belong to %d clusters: set spec.adopt.clusterId to the one to start; found %s",
			len(clusters), describeClusters(clusters))
	}
	for _, c := range chosen {
		if err := checkCompatible(rs, c); err != nil {
			return ident.UUID{}, err
		}
	}
	return chosen[0].ClusterID, nil
}

// checkCompatible returns why the nodes of rs cannot run on a volume.
func checkCompatible(rs *resolved.ReplicaSet, c observed.Claim) error {
	if namespace := c.Annotations[specs.AnnotationNamespace]; namespace != "" && namespace != rs.Namespace {
		return fmt.Errorf("PVC %s comes from namespace %s, and its node would connect to the voters there: restore into a namespace of that name",
			c.Name, namespace)
	}
	if err := checkLocations(rs, c); err != nil {
		return err
	}
	combined := rs.Spec.Quorum.Mode == hwv1alpha1.QuorumCombined
	var mode hwv1alpha1.QuorumMode
	switch {
	case combined && c.NodeID >= specs.FirstVoterID:
		mode = hwv1alpha1.QuorumDedicated
	case !combined && c.NodeID < specs.FirstVoterID && c.First:
		mode = hwv1alpha1.QuorumCombined
	default:
		return nil
	}
	return fmt.Errorf("PVC %s belongs to a cluster with quorum.mode %s: recreate the ReplicaSet with that mode; PVCs that it has not adopted are kept",
		c.Name, mode)
}

func describeClusters(clusters map[string][]observed.Claim) string {
	var texts []string
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		text := fmt.Sprintf("%s on %s", id, clusters[id][0].Name)
		if more := len(clusters[id]) - 1; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		texts = append(texts, text)
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}
