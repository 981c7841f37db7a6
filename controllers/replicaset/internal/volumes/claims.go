//go:build ignore

package replicaset

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ensureClaims creates the missing PVCs of new nodes, each with its own directory id, and replaces deleted ones where
// that is safe.
func (r *Reconciler) ensureClaims(ctx context.Context, f *facts) error {
	p := &f.problems
	for _, node := range f.nodes {
		_, exists := f.found.claims[node.ID] // A terminating PVC counts: its name is not free yet.
		foreign, taken := f.found.foreign[node.ID]
		switch {
		case exists:
		case taken:
			noteForeignClaim(f, foreign)
		case f.found.unidentified[node.ID]:
			noteUnidentifiedClaim(p, specs.ClaimName(f.rs, node.ID))
		case wasFormatted(f, node.ID):
			if err := r.replaceClaim(ctx, f, node); err != nil {
				return err
			}
		case f.found.formatted && f.state.Image == nil:
			noteUnverifiedClaim(f, node)
		case p.namespaceTerminating:
		default:
			if _, err := r.createClaim(ctx, f, node, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteForeignClaim reports a PVC that occupies a node's name. A rejected adoption is already recorded.
func noteForeignClaim(f *facts, c claim) {
	switch {
	case c.awaitsDeletion():
		f.problems.awaitDeletion(c.PersistentVolumeClaim)
	case c.ClusterID != f.clusterID:
		f.problems.add(hwv1alpha1.ReasonVolumeIdentityMismatch,
			"PVC %s belongs to cluster %s instead of %s, so node %d cannot start. Deleting the PVC frees the name and permanently destroys the other cluster's data on it, unless its PersistentVolume has reclaim policy Retain",
			c.Name, c.ClusterID, f.clusterID, c.NodeID)
	}
}

func noteUnidentifiedClaim(p *problems, name string) {
	p.add(hwv1alpha1.ReasonVolumeIdentityMismatch,
		"PVC %s exists without this cluster's identity: restore its replication.highwater.dev labels and annotations, or use another ReplicaSet name if it belongs to another application", name)
}

// noteUnverifiedClaim reports a missing PVC of an existing cluster whose metadata is not available yet. Only the
// metadata distinguishes a new node from one whose PVC has not been restored.
func noteUnverifiedClaim(f *facts, node specs.Node) {
	if f.rs.Status.Quorum != nil {
		return // The operator has restarted, which must not affect readiness.
	}
	name := specs.ClaimName(f.rs, node.ID)
	if voters, _ := voterIdentities(f.nodes, f.found.claims); len(voters) == 0 && node.Role.Votes() {
		f.problems.add(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and no other voter has the cluster's metadata: restore it", name)
		return
	}
	f.problems.add(hwv1alpha1.ReasonStarting, "PVC %s is missing and is not created before the quorum has a leader: restore it unless node %d is new", name, node.ID)
}

// wasFormatted reports whether the status or the metadata shows that the node has used a volume.
func wasFormatted(f *facts, id int32) bool {
	if f.state.Image != nil {
		if _, registered := f.state.Image.Broker(ident.NodeID(id)); registered || slices.Contains(idsOf(f.state.Voters), id) {
			return true
		}
	}
	return slices.ContainsFunc(f.rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id && n.Formatted })
}

// createClaim creates a node's PVC with additional annotations and adds it to f.found. It returns nil if the PVC cannot
// be created now.
func (r *Reconciler) createClaim(ctx context.Context, f *facts, node specs.Node, annotations map[string]string) (made *claim, err error) {
	rs, clusterID, p := f.rs, f.clusterID, &f.problems
	defer func() {
		if made != nil {
			f.found.claims[node.ID] = *made
		}
	}()
	firstVoters, err := r.firstVoters(ctx, rs, node)
	if err != nil {
		return nil, err
	}
	wanted := specs.Claim(rs, node, clusterID, drawDirectoryID(), firstVoters)
	maps.Copy(wanted.Annotations, annotations)
	created, err := r.create(ctx, wanted, p)
	if apierrors.IsAlreadyExists(err) {
		// Ours, and the cache is behind; or somebody's. The API server itself knows.
		if err := r.Live.Get(ctx, client.ObjectKeyFromObject(wanted), wanted); err != nil {
			return nil, client.IgnoreNotFound(err)
		}
		identity, ok := specs.ClaimIdentity(rs, wanted)
		if !ok || identity.ClusterID != clusterID {
			noteUnidentifiedClaim(p, wanted.Name)
			return nil, nil
		}
		return &claim{wanted, identity}, nil
	}
	if !created {
		return nil, err
	}
	identity, ok := specs.ClaimIdentity(rs, wanted)
	if !ok {
		p.add(hwv1alpha1.ReasonVolumeIdentityMismatch, "PVC %s lost its identity labels or annotations on creation: exempt it from mutating admission", wanted.Name)
		return nil, nil
	}
	return &claim{wanted, identity}, nil
}

// firstVoters is of how many first voters a node whose claim is made is one, 0 when it is none. Those form the quorum, so
// who they are is settled once, by the first claims: a voter that is wanted later must not believe in a voter set in which
// it has a say. While no claim of them is marked, none of them takes part, and there is no quorum that another could join.
func (r *Reconciler) firstVoters(ctx context.Context, rs *hwv1alpha1.ReplicaSet, node specs.Node) (int32, error) {
	if !node.Role.Votes() || rs.Status.Quorum != nil {
		return 0, nil
	}
	// The API server itself: the cache may not have the claims yet that this operator made.
	var claims corev1.PersistentVolumeClaimList
	selector := client.MatchingLabels{specs.LabelReplicaSetUID: string(rs.UID)}
	if err := r.Live.List(ctx, &claims, client.InNamespace(rs.Namespace), selector); err != nil {
		return 0, fmt.Errorf("list PVCs of ReplicaSet %s: %w", client.ObjectKeyFromObject(rs), err)
	}
	first := rs.Spec.Quorum.Voters
	for i := range claims.Items {
		identity, ok := specs.ClaimIdentity(rs, &claims.Items[i])
		switch {
		case !ok || !identity.First:
		case identity.Formatted:
			return 0, nil
		case identity.FirstVoters > 0:
			first = identity.FirstVoters
		}
	}
	if node.ID-specs.FirstID(rs) >= first {
		return 0, nil
	}
	return first, nil
}

// patchClaim stores changed, unless the PVC was modified since it was read, and updates c.
func (r *Reconciler) patchClaim(ctx context.Context, v verb, c *claim, changed *corev1.PersistentVolumeClaim, p *problems) (done bool, err error) {
	patch := client.MergeFromWithOptions(c.PersistentVolumeClaim, client.MergeFromWithOptimisticLock{})
	if done, err = p.attempt(v, changed, func() error { return r.Client.Patch(ctx, changed, patch) }); done {
		c.PersistentVolumeClaim = changed
	}
	return done, err
}

// markFormatted writes onto the claim that the cluster has seen the node with this directory. That outlives the pod,
// the status and the operator.
func (r *Reconciler) markFormatted(ctx context.Context, c claim, p *problems) (claim, error) {
	changed := c.DeepCopy()
	changed.Annotations[specs.AnnotationFormatted] = "true"
	done, err := r.patchClaim(ctx, verbAnnotate, &c, changed, p)
	c.Formatted = done
	return c, err
}

func drawDirectoryID() ident.UUID {
	for {
		var id ident.UUID
		if _, err := rand.Read(id[:]); err != nil {
			panic("no randomness: " + err.Error()) // crypto/rand never fails on the systems that Go supports
		}
		if specs.UsableID(id) {
			return id
		}
	}
}

// voterIdentities lists the voters' identities in the order of their ids. It is complete when the nodes' configuration
// can be made of it: it has every voter, or those that are missing were formatted once. One of the first voters that is
// yet to be formatted must find all of them.
func voterIdentities(nodes []specs.Node, claims map[int32]claim) (voters []specs.Identity, complete bool) {
	missing, formed := false, false
	var first, fresh int32
	for _, node := range nodes {
		if !node.Role.Votes() {
			continue
		}
		c, has := claims[node.ID]
		if !has {
			missing = true
			continue
		}
		voters = append(voters, c.Identity)
		formed = formed || c.Formatted || c.recovers()
		if c.First {
			first++
		}
		if c.First && !c.Formatted {
			fresh = max(fresh, c.FirstVoters, 1)
		}
	}
	return voters, len(voters) > 0 && (!missing || formed) && first >= fresh
}
