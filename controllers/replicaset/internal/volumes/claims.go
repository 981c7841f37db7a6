package volumes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Reconcile creates, replaces, annotates and expands PVCs. It returns the PVCs as they are afterwards, which later steps
// must use in place of snap.Claims.
func Reconcile(ctx context.Context, api *kube.API, snap observed.Snapshot) (map[int32]observed.Claim, Growth, error) {
	// The functions below store each PVC that they write in this private copy.
	snap.Claims = maps.Clone(snap.Claims)
	if err := ensureClaims(ctx, api, snap); err != nil {
		return nil, Growth{}, err
	}
	if err := errors.Join(recordVoters(ctx, api, snap), markJoined(ctx, api, snap), markSuperseded(ctx, api, snap), applyMetadata(ctx, api, snap)); err != nil {
		return nil, Growth{}, err
	}
	warnOfOutdatedClaims(api.Notes, snap)
	g, err := growClaims(ctx, api, snap)
	return snap.Claims, g, err
}

// ensureClaims creates the missing PVCs of new nodes, each with its own directory id, and replaces deleted ones where
// that is safe.
func ensureClaims(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for _, node := range snap.Nodes {
		_, exists := snap.Claims[node.ID] // A terminating PVC counts: its name is not free yet.
		foreign, taken := snap.Foreign[node.ID]
		switch {
		case exists:
		case taken:
			noteForeignClaim(api.Notes, snap, foreign)
		case snap.Unidentified[node.ID]:
			noteUnidentifiedClaim(api.Notes, specs.ClaimName(snap.RS, node.ID))
		case wasFormatted(snap, node.ID):
			if err := replaceClaim(ctx, api, snap, node); err != nil {
				return err
			}
		case snap.Formatted && snap.State.Image == nil:
			noteUnverifiedClaim(api.Notes, snap, node)
		case api.Notes.NamespaceTerminating:
		default:
			if _, err := createClaim(ctx, api, snap, node, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteForeignClaim reports a PVC that occupies a node's name. A rejected adoption is already recorded.
func noteForeignClaim(notes *findings.Log, snap observed.Snapshot, c observed.Claim) {
	switch {
	case c.AwaitsDeletion():
		notes.AwaitDeletion(c.PersistentVolumeClaim)
	case c.ClusterID != snap.ClusterID:
		notes.AddProblem(hwv1alpha1.ReasonVolumeIdentityMismatch,
			"PVC %s belongs to cluster %s instead of %s, so node %d cannot start. Deleting the PVC frees the name and permanently destroys the other cluster's data on it, unless its PersistentVolume has reclaim policy Retain",
			c.Name, c.ClusterID, snap.ClusterID, c.NodeID)
	}
}

func noteUnidentifiedClaim(notes *findings.Log, name string) {
	notes.AddProblem(hwv1alpha1.ReasonVolumeIdentityMismatch,
		"PVC %s exists without this cluster's identity: restore its replication.highwater.dev labels and annotations, or use another ReplicaSet name if it belongs to another application", name)
}

// noteUnverifiedClaim reports a missing PVC of an existing cluster whose metadata is not available yet. Only the
// metadata distinguishes a new node from one whose PVC has not been restored.
func noteUnverifiedClaim(notes *findings.Log, snap observed.Snapshot, node specs.Node) {
	if snap.RS.Status.Quorum != nil {
		return // The operator has restarted, which must not affect readiness.
	}
	name := specs.ClaimName(snap.RS, node.ID)
	if voters, _ := VoterIdentities(snap.Nodes, snap.Claims); len(voters) == 0 && node.Role.Votes() {
		notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and no other voter has the cluster's metadata: restore it", name)
		return
	}
	notes.AddProblem(hwv1alpha1.ReasonStarting, "PVC %s is missing and is not created before the quorum has a leader: restore it unless node %d is new", name, node.ID)
}

// wasFormatted reports whether the status or the metadata shows that the node has used a volume.
func wasFormatted(snap observed.Snapshot, id int32) bool {
	if snap.State.Image != nil {
		if _, registered := snap.State.Image.Broker(ident.NodeID(id)); registered || slices.Contains(observed.VoterIDs(snap.State.Voters), id) {
			return true
		}
	}
	return slices.ContainsFunc(snap.RS.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id && n.Formatted })
}

// createClaim creates a node's PVC with additional annotations and adds it to snap.Claims. It returns nil if the PVC cannot
// be created now.
func createClaim(ctx context.Context, api *kube.API, snap observed.Snapshot, node specs.Node, annotations map[string]string) (made *observed.Claim, err error) {
	rs, clusterID := snap.RS, snap.ClusterID
	defer func() {
		if made != nil {
			snap.Claims[node.ID] = *made
		}
	}()
	firstVoters, err := firstVoters(ctx, api, rs, node)
	if err != nil {
		return nil, err
	}
	wanted := specs.Claim(rs, node, clusterID, drawDirectoryID(), firstVoters)
	maps.Copy(wanted.Annotations, annotations)
	created, err := api.Create(ctx, wanted)
	if apierrors.IsAlreadyExists(err) {
		// Either the cache is behind, or the PVC belongs to something else.
		if err := api.Live.Get(ctx, client.ObjectKeyFromObject(wanted), wanted); err != nil {
			return nil, client.IgnoreNotFound(err)
		}
		identity, ok := specs.ClaimIdentity(rs, wanted)
		if !ok || identity.ClusterID != clusterID {
			noteUnidentifiedClaim(api.Notes, wanted.Name)
			return nil, nil
		}
		return &observed.Claim{PersistentVolumeClaim: wanted, Identity: identity}, nil
	}
	if !created {
		return nil, err
	}
	identity, ok := specs.ClaimIdentity(rs, wanted)
	if !ok {
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeIdentityMismatch, "PVC %s lost its identity labels or annotations on creation: exempt it from mutating admission", wanted.Name)
		return nil, nil
	}
	return &observed.Claim{PersistentVolumeClaim: wanted, Identity: identity}, nil
}

// firstVoters returns the size of the initial voter set if the node belongs to it, and otherwise 0. The first PVCs fix
// that set: a voter that is added later must not start with a voter set that includes itself. Until one of those PVCs
// is marked as formatted, no voter participates, so there is no quorum that another could join.
func firstVoters(ctx context.Context, api *kube.API, rs *resolved.ReplicaSet, node specs.Node) (int32, error) {
	if !node.Role.Votes() || rs.Status.Quorum != nil {
		return 0, nil
	}
	// The cache may lack PVCs that were just created.
	var claims corev1.PersistentVolumeClaimList
	selector := client.MatchingLabels{specs.LabelReplicaSetUID: string(rs.UID)}
	if err := api.Live.List(ctx, &claims, client.InNamespace(rs.Namespace), selector); err != nil {
		return 0, fmt.Errorf("list PVCs of ReplicaSet %s: %w", rs.Key(), err)
	}
	first := rs.Spec.Quorum.Voters
	// The voters with lower IDs have a place in the set, and so has one that has left the spec since it got its PVC.
	placed := map[int32]bool{}
	for _, other := range specs.Nodes(rs) {
		if other.Role.Votes() && other.ID < node.ID {
			placed[other.ID] = true
		}
	}
	for i := range claims.Items {
		identity, ok := specs.ClaimIdentity(rs, &claims.Items[i])
		switch {
		case !ok || !identity.First:
		case identity.Formatted:
			return 0, nil
		default:
			first, placed[identity.NodeID] = cmp.Or(identity.FirstVoters, first), true
		}
	}
	if delete(placed, node.ID); len(placed) >= int(first) {
		return 0, nil
	}
	return first, nil
}

// patchClaim stores changed, unless the PVC was modified since it was read, and updates c.
func patchClaim(ctx context.Context, api *kube.API, v findings.Verb, c *observed.Claim, changed *corev1.PersistentVolumeClaim) (done bool, err error) {
	patch := client.MergeFromWithOptions(c.PersistentVolumeClaim, client.MergeFromWithOptimisticLock{})
	if done, err = api.Attempt(v, changed, func() error { return api.Client.Patch(ctx, changed, patch) }); done {
		c.PersistentVolumeClaim = changed
	}
	return done, err
}

// annotateClaim edits the annotations of a node's PVC, and updates the snapshot.
func annotateClaim(ctx context.Context, api *kube.API, snap observed.Snapshot, id int32, edit func(annotations map[string]string)) error {
	c := snap.Claims[id]
	changed := c.DeepCopy()
	edit(changed.Annotations)
	_, err := patchClaim(ctx, api, findings.Annotate, &c, changed)
	snap.Claims[id] = c
	return err
}

// markFormatted records on the PVC that the cluster has seen the node with this directory. The mark outlives the pod,
// the status and the operator.
func markFormatted(ctx context.Context, api *kube.API, c observed.Claim) (observed.Claim, error) {
	changed := c.DeepCopy()
	changed.Annotations[specs.AnnotationFormatted] = "true"
	done, err := patchClaim(ctx, api, findings.Annotate, &c, changed)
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

// VoterIdentities lists the voters' identities in the order of nodes. complete means that the nodes' configuration can
// be built from them: every voter has a PVC, or the quorum has already formed. An initial voter that has yet to format
// its volume must find all initial voters.
func VoterIdentities(nodes []specs.Node, claims map[int32]observed.Claim) (voters []specs.Identity, complete bool) {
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
		formed = formed || c.Formatted || c.Recovers()
		if c.First {
			first++
		}
		if c.First && !c.Formatted {
			fresh = max(fresh, c.FirstVoters, 1)
		}
	}
	return voters, len(voters) > 0 && (!missing || formed) && first >= fresh
}
