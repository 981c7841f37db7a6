package restore

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// topicVoter records what Topics asks of the controller.
type topicVoter struct {
	image   *metadata.Image
	problem marks.RestoreProblem
	created bool
}

func (*topicVoter) ControllerActive() bool          { return true }
func (v *topicVoter) DecidedImage() *metadata.Image { return v.image }

func (v *topicVoter) RestoreTopic(b controller.TopicBackup) error {
	v.problem, v.created = b.Request.Problem, b.Image != nil
	return nil
}

func (v *topicVoter) UndoDeletion(marks.TopicRestore, ident.UUID, []string) error {
	v.created = true
	return nil
}

// keep adds a deleted topic whose only broker is gone.
func (v *topicVoter) keep(deleted deletedtopic.Topic) {
	for _, record := range deleted.Store([]deletedtopic.Partition{{Replicas: nodes{7}}}) {
		v.image = imagetest.With(v.image, record)
	}
}

// topics returns a loop whose every location is the store.
func (v *topicVoter) topics(store objstore.Store) *Topics {
	return NewTopics(TopicOptions{
		Logger: slog.New(slog.DiscardHandler), Voter: v, NowMs: func() int64 { return time.Now().UnixMilli() },
		Open:                  func(string, string) (objstore.Store, error) { return store, nil },
		MaxTransactionTimeout: func() time.Duration { return time.Minute },
	})
}

// step makes an attempt if one is due.
func (f *fixture) step(topics *Topics) (due bool) {
	request, due := topics.next()
	if due {
		topics.try(f.t.Context(), request)
	}
	return due
}

// backUp returns a store with a restore point that has topic t0 and omits all others, and a later current backup.
func (f *fixture) backUp(cluster ident.UUID, atPoint, current *metadata.Image) objstore.Store {
	ctx, store, now := f.t.Context(), storetest.NewMemory(time.Now), time.Now().UnixMilli()
	manifest := layout.PartitionDir(ident.TopicPartition{Topic: ident.UUID{0: 1}}) + layout.ManifestKey(1)
	f.must(store.Create(ctx, manifest, (&layout.Manifest{Sweep: 1}).Encode()))
	draft, err := points.Keeper{Store: store, Keep: time.Hour}.Begin(ctx, points.MetadataBackup{Image: atPoint, ClusterID: cluster, AtMs: now})
	f.must(err)
	_, err = draft.Pin(ctx)
	f.must(err)
	_, err = draft.Commit(ctx, clustertime.Time{Ms: now})
	f.must(err)
	f.must(points.UploadMetadata(ctx, store, current, cluster, now+5000))
	return store
}

func TestRestoredTopicWaitsForTheDenialsOfItsSource(t *testing.T) {
	const deny, later = kmsg.ACLPermissionTypeDeny, 1 << 50
	deleted := deletedtopic.Topic{Name: "t0", ID: ident.UUID{0: 1}, Partitions: 1, Cleanup: deletedtopic.Cleanup{Tiered: true}}
	for name, c := range map[string]struct {
		source marks.TopicSource
		// deniedIn is "cluster", "point" or "newest".
		deniedIn                                              string
		copied                                                string
		foreign, deleted, noBucket, ignoresACLs, needsNothing bool
	}{
		"by name":                          {source: marks.TopicSource{Topic: "t0"}, deniedIn: "cluster", copied: "copy"},
		"by time":                          {source: marks.TopicSource{Topic: "t0", AtMs: later}, deniedIn: "cluster", copied: "copy"},
		"deleted and not backed up":        {source: marks.TopicSource{Topic: "t0"}, deniedIn: "cluster", copied: "copy", deleted: true, noBucket: true},
		"deleted, by name":                 {source: marks.TopicSource{Topic: "t0"}, deniedIn: "cluster", copied: "copy", deleted: true},
		"deleted, by id":                   {source: marks.TopicSource{Topic: deleted.ID.String()}, deniedIn: "cluster", copied: "copy", deleted: true},
		"another cluster's point":          {source: marks.TopicSource{Topic: "t0", Prefix: "a"}, deniedIn: "point", copied: "copy", foreign: true},
		"another cluster's later denial":   {source: marks.TopicSource{Topic: "t0", Prefix: "a"}, deniedIn: "newest", copied: "t0", foreign: true},
		"another cluster at this prefix":   {source: marks.TopicSource{Topic: "t0"}, deniedIn: "point", copied: "t0", foreign: true},
		"another cluster with the same id": {source: marks.TopicSource{Topic: "t0", Prefix: "a"}, deniedIn: "point", copied: "t0"},
		"under its own name":               {source: marks.TopicSource{Topic: "t0"}, deniedIn: "cluster", copied: "t0", needsNothing: true},
		"a denial that was lifted":         {source: marks.TopicSource{Topic: "t0"}, deniedIn: "point", copied: "copy", needsNothing: true},
		"without authorization":            {source: marks.TopicSource{Topic: "t0", Prefix: "a"}, deniedIn: "point", copied: "copy", ignoresACLs: true, needsNothing: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // No pause ends by itself.
				f := &fixture{t: t}
				images := map[string]*metadata.Image{"cluster": f.image(1, 0), "point": f.image(1, 1), "newest": f.image(9, 1)}
				images[c.deniedIn] = imagetest.With(images[c.deniedIn], readACL(1, "t0", deny))
				v := &topicVoter{image: imagetest.With(images["cluster"], marks.TopicRestore{TopicSource: c.source, Name: c.copied}.Record())}
				if c.deleted {
					v.keep(deleted)
				}
				var cluster ident.UUID
				if c.foreign {
					cluster[0] = 9
				}
				topics := v.topics(f.backUp(cluster, images["point"], images["newest"]))
				topics.options.IgnoresACLs = c.ignoresACLs
				if c.noBucket {
					topics.options.Open = nil
				}

				if f.step(topics); !c.needsNothing {
					if v.created || v.problem.Reason != nodeapi.TopicMismatch || !strings.Contains(v.problem.Message, "User:app. Add that Deny to the principal's User") {
						t.Fatalf("without the denial: created is %t, and the problem %+v", v.created, v.problem)
					}
					if v.image = imagetest.With(v.image, readACL(2, "other", deny)); f.step(topics) {
						t.Error("an unrelated denial has ended the pause")
					}
					v.image = imagetest.With(v.image, readACL(3, c.copied, deny))
					f.step(topics)
				}
				if !v.created {
					t.Errorf("the topic is not created: %+v", v.problem)
				}
			})
		})
	}
}

func TestWithATimeAnIDSelectsNothing(t *testing.T) {
	f, deleted := &fixture{t: t}, deletedtopic.Topic{Name: "t0", ID: ident.UUID{0: 1}, Partitions: 1}
	request := marks.TopicRestore{TopicSource: marks.TopicSource{Topic: deleted.ID.String(), AtMs: 1 << 50}, Name: "copy"}
	v := &topicVoter{image: imagetest.With(f.image(1, 0), request.Record())}
	v.keep(deleted)
	if f.step(v.topics(f.backUp(ident.UUID{}, f.image(1, 1), f.image(9, 1)))); v.created || v.problem.Reason != nodeapi.NotInBackup {
		t.Errorf("created is %t, and the problem %+v", v.created, v.problem)
	}
}

func TestATenantLearnsOnlyItsOwnDeniedPrincipals(t *testing.T) {
	const own, foreign = "User:system:serviceaccount:bank:app", "User:shop.app"
	v := &topicVoter{image: metadata.Empty()}
	request := marks.TopicRestore{TopicSource: marks.TopicSource{Tenant: "bank"}, Name: "bank.copy"}
	for i, c := range []struct{ principal, want string }{{foreign, "administrator"}, {own, own}} {
		denial := readACL(byte(i), "bank.orders", kmsg.ACLPermissionTypeDeny)
		denial.Principal = c.principal
		v.image = imagetest.With(v.image, denial)
		err := v.topics(nil).checkDenials("bank.orders", request)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), foreign) {
			t.Errorf("with a denial for %s: %v", c.principal, err)
		}
	}
}
