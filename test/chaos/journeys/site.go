package journeys

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/workload"
)

// brokers is the size of a site and the replication factor. Broker 0 is also the only voter.
const brokers = 2

// site is a ReplicaSet that backs itself up under the prefix of its name.
type site struct {
	*env
	set *hwv1alpha1.ReplicaSet
	// open is set for a site that admits anonymous clients, as all do in a journey that begins on an earlier release.
	open bool
	// keep is backup.keep as it applies, or 0 without restore points.
	keep time.Duration
	// lostObjects is set once a step has deleted or corrupted an object of the site's backup.
	lostObjects bool
	// relayShown is set once records have gone through the bucket with the present topic configs.
	relayShown bool
	// ahead is the offset of the brokers' wall clocks.
	ahead  time.Duration
	mirror *hwv1alpha1.Mirror // into this site, or nil
	kafka  *kgo.Client
	admin  *kadm.Client
	views  map[*partition]oracle.View // from the last check
}

// newSite gives 3 of 4 sites restore points, 1 of them by default. Access has its defaults.
func (j *journey) newSite(restore *hwv1alpha1.RestoreSpec) *site {
	chosen := pick(j.random, []*hwv1alpha1.Duration{new(hwv1alpha1.KeepNone), nil, new(shortKeep), new(shortKeep)})
	if j.oldRelease {
		chosen = nil
	}
	return j.newSiteKeeping(chosen, restore)
}

func (j *journey) newSiteKeeping(keep *hwv1alpha1.Duration, restore *hwv1alpha1.RestoreSpec) *site {
	name := j.unique("site")
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: j.named(name), Spec: hwv1alpha1.ReplicaSetSpec{
		Replicas: brokers,
		Quorum:   hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined},
		Storage:  hwv1alpha1.StorageSpec{Size: resource.MustParse("1Gi")},
		Config: &map[string]hwv1alpha1.ConfigValue{
			"log.cleaner.backoff.ms": "1000", "offsets.retention.check.interval.ms": "1000",
		},
		TieredStorage: &hwv1alpha1.TieredStorageSpec{
			Bucket: hwv1alpha1.Bucket{
				Provider: hwv1alpha1.ProviderDirectory,
				Bucket:   hwv1alpha1.BucketName(j.namespace),
				Prefix:   hwv1alpha1.BucketPrefix(name),
			},
			Backup:        &hwv1alpha1.BackupSpec{Interval: new(hwv1alpha1.Duration("2s")), Keep: keep},
			DeletionDelay: new(hwv1alpha1.Duration("2s")),
			Restore:       restore,
		},
	}}
	// The first site and half of the others can relay. The rest keep the default durability, which fsyncs on a single host.
	if j.hasRelay() && (j.primary == nil || j.random.IntN(2) == 0) {
		set.Spec.Rack = &hwv1alpha1.RackSpec{TopologyKey: corev1.LabelTopologyZone}
		set.Spec.Defaults = &hwv1alpha1.Defaults{Flush: new(hwv1alpha1.FlushPageCache)}
	}
	// The local cluster of an earlier release does not add its addresses to certificates, so a Mirror could not use TLS.
	open := j.oldRelease || j.newBin != ""
	if open && !j.oldRelease {
		set.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
	}
	s := &site{env: j.env, set: set, open: open, views: map[*partition]oracle.View{}}
	if keep != nil || !j.oldRelease {
		s.keep = set.Spec.TieredStorage.BackupKeep()
	}
	j.create(set)
	return s
}

func (s *site) pod(id int) string { return fmt.Sprintf("%s-%d", s.set.Name, id) }

func (s *site) claim(id int) string { return "data-" + s.pod(id) }

func (s *site) has(conditions ...string) error {
	s.refresh(s.set)
	return allTrue(s.set, s.set.Status.Conditions, conditions...)
}

// awaitReady waits for full ISRs. It reconnects, because a new pod has a new address.
func (s *site) awaitReady() {
	s.await(s.set.Name+" to be ready", func(context.Context) error {
		return s.has(hwv1alpha1.ReplicaSetReady, hwv1alpha1.ReplicaSetReplicasAvailable,
			hwv1alpha1.ReplicaSetPartitionsInSync, hwv1alpha1.ReplicaSetBucketAvailable)
	})
	s.connect()
}

func (s *site) connect() {
	if s.kafka != nil {
		s.kafka.Close()
	}
	s.kafka = s.newClient()
	s.admin = kadm.NewClient(s.kafka)
}

func (s *site) newClient(options ...kgo.Opt) (client *kgo.Client) {
	options = append(options, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequestRetries(1000),
		kgo.RetryTimeout(time.Minute))
	options = append(options, s.credentials()...)
	s.await("a client of "+s.set.Name, func(ctx context.Context) error {
		seeds, err := s.seeds(ctx)
		if err != nil {
			return err
		}
		client, err = workload.NewClient(seeds, options...)
		return err
	})
	return client
}

func (s *site) hibernate() {
	s.patch(s.set, `{"spec":{"hibernate":true}}`)
	s.await(s.set.Name+" to hibernate", func(context.Context) error {
		s.refresh(s.set)
		ready := meta.FindStatusCondition(s.set.Status.Conditions, hwv1alpha1.ReplicaSetReady)
		return expect(ready.Reason == hwv1alpha1.ReasonHibernated, "%s", describe(*ready))
	})
}

func (s *site) wake() { s.patch(s.set, `{"spec":{"hibernate":false}}`) }

func (s *site) restart() {
	s.hibernate()
	s.wake()
	s.awaitReady()
}

// destroy leaves the site's volumes and its prefix in the bucket.
func (s *site) destroy() {
	s.kafka.Close()
	s.remove(s.set)
	if s.mirror != nil {
		s.remove(s.mirror)
	}
}

// messages returns the status as it was last read.
func (s *site) messages() (messages []string) {
	// A range that a restore point lacks excuses nothing in the cluster.
	unrelated := []string{"Secured", "CertificatesValid", "Balanced", "SnapshotInstalling", "RestorePointsValid"}
	for _, c := range s.set.Status.Conditions {
		if !slices.Contains(unrelated, c.Type) {
			messages = append(messages, describe(c))
		}
	}
	if s.mirror == nil {
		return messages
	}
	for _, c := range s.mirror.Status.Conditions {
		messages = append(messages, describe(c))
	}
	for _, gap := range s.mirror.Status.Gaps {
		if gap.Partition != nil {
			gap.Topic = fmt.Sprintf("%s-%d", gap.Topic, *gap.Partition)
		}
		messages = append(messages, fmt.Sprintf("%s %s: %s", gap.Topic, gap.Reason, gap.Message))
	}
	return messages
}
