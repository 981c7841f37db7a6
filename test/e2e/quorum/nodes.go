package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/nodes"
)

type role string

const (
	voter  role = "voter"
	broker role = "broker"
)

var roles = []role{voter, broker}

// quorumState is the leader's DescribeQuorum response.
type quorumState struct {
	leader, epoch int32
	highWatermark int64
	logEnds       map[int32]int64 // of voters and observers
}

// quorum queries the voters until the leader responds.
func (f *snapshotFixture) quorum(ctx context.Context) (q quorumState) {
	GinkgoHelper()
	Eventually(ctx, func() (all error) {
		for _, id := range f.voters {
			var err error
			if q, err = f.describeQuorum(ctx, id); err == nil {
				return nil
			}
			all = errors.Join(all, fmt.Errorf("voter %d: %w", id, err))
		}
		return all
	}).Within(fw.Seconds(30)).Should(Succeed())
	return q
}

func (f *snapshotFixture) describeQuorum(ctx context.Context, id int32) (quorumState, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	viewer, err := f.Local.Pods.Viewer(ctx, fw.ReplicaSetName)
	if err != nil {
		return quorumState{}, err
	}
	kafka := fw.Must(kgo.NewClient(kgo.SeedBrokers(viewer.Address(fw.PodName(id), specs.PortController)), kgo.Dialer(viewer.Dial), kgo.RequestRetries(0)))
	defer kafka.Close()
	_, response, err := nodes.DescribeQuorum(ctx, kafka.SeedBrokers()[0])
	if err != nil {
		return quorumState{}, err
	}
	q := quorumState{response.LeaderID, response.LeaderEpoch, response.HighWatermark, map[int32]int64{}}
	for _, replica := range slices.Concat(response.CurrentVoters, response.Observers) {
		q.logEnds[replica.ReplicaID] = replica.LogEndOffset
	}
	return q, nil
}

// awaitCaughtUp waits until the nodes have replicated everything that is committed now.
func (f *snapshotFixture) awaitCaughtUp(ctx context.Context, ids ...int32) {
	committed := f.quorum(ctx).highWatermark
	Eventually(ctx, func(g Gomega) {
		q := f.quorum(ctx)
		for _, id := range ids {
			g.Expect(q.logEnds[id]).To(BeNumerically(">=", committed), "log end offset of node %d", id)
		}
	}).Within(fw.Seconds(30)).Should(Succeed())
}

// randomFollower picks a node of the role that is not the quorum leader.
func (f *snapshotFixture) randomFollower(ctx context.Context, r role) int32 {
	candidates := f.brokers
	if r == voter {
		candidates = fw.Without(f.voters, f.quorum(ctx).leader)
	}
	return candidates[f.random.IntN(len(candidates))]
}

func (f *snapshotFixture) metadataDir(ctx context.Context, pod string) string {
	GinkgoHelper()
	return fw.Must(f.Local.Pods.MetadataDir(ctx, pod))
}

// stop shuts a node down gracefully. Its replacement pod stays Pending until the hosts are uncordoned.
func (f *snapshotFixture) stop(ctx context.Context, name string) {
	Expect(f.Local.Pods.Cordon(ctx, true)).To(Succeed())
	pod := fw.Must(f.Pod(ctx, name))
	f.DeletePod(ctx, pod)
	f.AwaitReplaced(ctx, pod)
	Eventually(ctx, func(g Gomega) { g.Expect(f.Local.PIDs(name)).Error().To(HaveOccurred()) }).Should(Succeed())
}
