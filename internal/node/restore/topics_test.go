package restore

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestWithoutATimeTheCurrentBackupPrevailsOncePointsHaveStopped(t *testing.T) {
	f, store, now := &fixture{t: t}, storetest.NewMemory(time.Now), time.Now().UnixMilli()
	manifest := layout.PartitionDir(ident.TopicPartition{Topic: ident.UUID{0: 1}}) + layout.ManifestKey(1)
	f.must(store.Create(t.Context(), manifest, (&layout.Manifest{Sweep: 1}).Encode()))
	keeper := points.Keeper{Store: store, Keep: time.Hour}
	draft, err := keeper.Begin(t.Context(), points.MetadataBackup{Image: f.image(1, 1), AtMs: now})
	f.must(err)
	_, err = draft.Pin(t.Context())
	f.must(err)
	_, err = draft.Commit(t.Context(), clustertime.Time{Ms: now})
	f.must(err)
	f.must(points.UploadMetadata(t.Context(), store, f.image(2, 1), ident.UUID{}, now+5000))
	for _, keep := range []time.Duration{time.Hour, 0} {
		keeper.Keep = keep
		_, err = keeper.Retire(t.Context(), clustertime.Time{Ms: now + 5000}, nil, nil)
		f.must(err)
		s, err := stateWith(t.Context(), store, marks.TopicSource{Topic: "t0"})
		if err != nil || (s.source.Point != "") != (keep > 0) {
			t.Errorf("with keep %s: got %+v, %v", keep, s.source, err)
		}
	}
}

func TestPointThatOmitsAPartitionCreatesNoTopicUnlessTheLossIsAccepted(t *testing.T) {
	f := &fixture{t: t}
	store := f.backUp(ident.UUID{}, f.image(1, 2), f.image(9, 2))
	for _, accepted := range []bool{false, true} {
		request := marks.TopicRestore{TopicSource: marks.TopicSource{Topic: "t1", AtMs: 1 << 50}, Name: "copy"}
		request.Configs = map[string]string{topicconfig.UncleanLeaderElectionEnable: strconv.FormatBool(accepted)}
		v := &topicVoter{image: imagetest.With(f.image(1, 0), request.Record())}
		f.step(v.topics(store))
		// A tenant's status has the message of a TopicMismatch, but not of NotInBackup.
		named := v.problem.Reason == nodeapi.TopicMismatch && strings.Contains(v.problem.Message, "omits partition 0 of topic t1")
		if v.created != accepted || named == accepted {
			t.Errorf("accepted is %t: created is %t, and the problem %+v", accepted, v.created, v.problem)
		}
	}
}
