package quorum

import (
	"context"
	"errors"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/internal/rawlog"
)

// identity is a voter's node ID and directory ID (KIP-853).
type identity struct {
	id        ident.NodeID
	directory ident.UUID
}

// expectSafeHistory checks that consecutive voter sets differ by at most 1 voter and that lost voters were removed.
func (f *votersFixture) expectSafeHistory(ctx context.Context) {
	history := readVoterSets(fw.Must(f.Local.Pods.MetadataDir(ctx, fw.PodName(firstVoter))))
	Expect(len(history)).To(BeNumerically(">=", 2), "voter sets in the metadata log")
	for i := 1; i < len(history); i++ {
		Expect(len(history[i].SymmetricDifference(history[i-1]))).To(BeNumerically("<=", 1), "%v followed %v", history[i], history[i-1])
	}
	for _, lost := range f.lost {
		Expect(history).To(ContainElement(HaveKey(lost)))
		Expect(history[len(history)-1]).NotTo(HaveKey(lost))
	}
}

// readVoterSets returns the voter sets in a metadata log directory, in log order.
func readVoterSets(dir string) (history []sets.Set[identity]) {
	for _, raw := range fw.Must(rawlog.ReadDir(dir, 0)) {
		b, err := metadata.ReadBatch(raw.Raw)
		if errors.Is(err, batch.ErrCorrupt) {
			break // an append is in progress
		}
		Expect(err).NotTo(HaveOccurred())
		for _, control := range b.Control {
			if control.Type != batch.VotersType {
				continue
			}
			set := sets.New[identity]()
			for _, voter := range fw.Must(batch.DecodeVoters(control.Value)).Voters {
				set.Insert(identity{voter.ID, voter.DirectoryID})
			}
			history = append(history, set)
		}
	}
	return history
}
