package operate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// BrokerSpec has the fields of a ReplicaSet's spec that choose its brokers.
type BrokerSpec struct {
	Replicas       int32   `json:"replicas"`
	RemovedBrokers []int32 `json:"removedBrokers"`
}

// String returns the fields as they can appear in a manifest or a patch.
func (b BrokerSpec) String() string {
	text, _ := json.Marshal(b) // Numbers always encode.
	return string(text)
}

// removal is the request to remove chosen brokers.
type removal struct {
	brokers []int32
	// replace keeps the number of brokers.
	replace bool
}

func (r removal) operation() operation {
	return operation{
		name: "broker removal", verb: "remove a broker from", request: r.request, blockedBy: hwv1alpha1.ReasonScaleDownBlocked,
		requested: func(rs *hwv1alpha1.ReplicaSet) bool {
			return !sets.New(omission.InForce(rs).BrokerIDs()...).HasAny(r.brokers...)
		},
		done: func(rs *hwv1alpha1.ReplicaSet) bool {
			remains := func(node hwv1alpha1.NodeStatus) bool { return slices.Contains(r.brokers, node.ID) }
			return len(rs.Status.Nodes) > 0 && !slices.ContainsFunc(rs.Status.Nodes, remains)
		},
	}
}

// request skips a broker that is in spec.removedBrokers already, so that repeating the command removes no other.
func (r removal) request(rs *hwv1alpha1.ReplicaSet, report *Report) error {
	if rs.PredatesClientAccess() {
		return errors.New("its operator would remove the highest ID instead; upgrade the operator first")
	}
	was := omission.InForce(rs)
	current, removed := sets.New(was.BrokerIDs()...), sets.New(was.Spec.DeclaredRemovedBrokers()...)
	chosen := sets.New(r.brokers...).Difference(removed)
	if unknown := chosen.Difference(current); len(unknown) > 0 {
		return fmt.Errorf("its spec has no %s; choose %s", session.Brokers(sets.List(unknown), "or"), session.Brokers(was.BrokerIDs(), "or"))
	}
	spec := &rs.Spec
	spec.RemovedBrokers = new(sets.List(removed.Union(chosen)))
	if !r.replace {
		spec.Replicas -= int32(len(chosen))
	}
	switch {
	case spec.Replicas == 0:
		return errors.New("no broker would remain; add --replace")
	case spec.Quorum.Mode == hwv1alpha1.QuorumCombined && spec.Replicas < spec.Quorum.Voters:
		return fmt.Errorf("its %d voters need as many brokers; add --replace, or lower spec.quorum.voters", spec.Quorum.Voters)
	}
	report.Spec = &BrokerSpec{Replicas: spec.Replicas, RemovedBrokers: *spec.RemovedBrokers}
	if len(chosen) > 0 { // A replacement leaves again only if it is named.
		added := sets.New(omission.InForce(rs).BrokerIDs()...).Difference(current)
		report.Undo = &BrokerSpec{Replicas: was.Spec.Replicas, RemovedBrokers: sets.List(removed.Union(added))}
	}
	return nil
}

// completeBrokers completes the ID of a broker of the ReplicaSet in the first argument.
func completeBrokers(s *session.Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return s.Complete(func(ctx context.Context) (ids []string, _ error) {
			rs, err := s.ReplicaSet(ctx, append(args, "")[0])
			if err != nil {
				return nil, err
			}
			for _, id := range rs.BrokerIDs() {
				ids = append(ids, strconv.Itoa(int(id)))
			}
			return ids, nil
		})(cmd, args, prefix)
	}
}
