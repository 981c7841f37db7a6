package kraft

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestStalledSubscriberIsReportedAndDoesNotDelayAccessControl(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newSoleVoter(t, vfs.NewMem())
		v.quorum.do(v.quorum.exec.Start)
		v.flush()
		v.publish()
		stalled := make(blockingSubscriber)
		v.Subscribe(stalled)
		var applied []int
		v.SubscribeAccessControl(func(_ *metadata.Delta, image *metadata.Image) {
			if image != v.CommittedImage() {
				t.Error("access control was notified before the authorizer could see the image")
			}
			applied = append(applied, image.NumTopics())
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go v.publisher.notifySubscribers(ctx)

		for i, name := range []string{"a", "b"} {
			v.propose(metadata.EncodeBatch(0, 0, 1000, &metadata.TopicRecord{Name: name, TopicID: nodetest.UUID(5, ident.NodeID(i))}))
			v.publish()
			virtualtime.Sleep(metadataBehindAfter)
		}
		if !slices.Equal(applied, []int{1, 2}) {
			t.Errorf("access control saw images with %v topics, want both changes", applied)
		}
		expect := func(backlog time.Duration, kind string) {
			t.Helper()
			synctest.Wait()
			seen := v.installSeen()
			if err := v.installs.look(time.Now(), seen); err != nil {
				t.Fatal(err)
			}
			if seen.backlog != backlog || v.installs.metadata != kind {
				t.Errorf("backlog %v and %s, want %v and %s", seen.backlog, v.installs.metadata, backlog, kind)
			}
		}
		expect(2*metadataBehindAfter, nodeapi.MetadataBehind)
		<-stalled
		expect(metadataBehindAfter, nodeapi.MetadataBehind)
		<-stalled
		expect(0, nodeapi.MetadataCurrent)
	})
}
