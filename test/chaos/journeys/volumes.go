package journeys

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
)

// kill ends a broker while its newest records are being copied and uploaded.
func (j *journey) kill() {
	j.write()
	j.killBroker(pick(j.random, j.copies()))
}

func (j *journey) killBroker(s *site) { s.signal(j.random.IntN(brokers), syscall.SIGKILL) }

// signal ends a broker's process, and waits until the site has recovered.
func (s *site) signal(id int, signal syscall.Signal) {
	pod := &corev1.Pod{ObjectMeta: s.named(s.pod(id))}
	s.refresh(pod)
	restarts := pod.Status.ContainerStatuses[0].RestartCount
	value(localkube.Signal(s.Dir, s.namespace+"/"+pod.Name, signal))
	s.await("the restart of "+pod.Name, func(context.Context) error {
		s.refresh(pod)
		status := pod.Status.ContainerStatuses[0]
		return expect(status.RestartCount > restarts && status.Ready, "it is not ready")
	})
	s.awaitReady()
}

// loseVolume replaces the volume of broker 1, and lets the new replicas lead so that the check reads them.
func (j *journey) loseVolume() {
	s := pick(j.random, j.copies())
	s.awaitReady()
	j.remove(&corev1.PersistentVolumeClaim{ObjectMeta: j.named(s.claim(1))})
	s.awaitReady()
	s.assign(j.partitions, 1, 0)
}

var consent = regexp.MustCompile(`accept-data-loss=([\w-]+)`)

// loseOnlyVolume makes the tiered partitions continue from the bucket, which ends before the last markers.
func (j *journey) loseOnlyVolume() {
	s, tiered := j.primary, j.where(isTiered)
	s.assign(tiered, 1)
	j.straddle()
	s.awaitUploads(tiered...)
	s.awaitReady()
	must(j.Client.Delete(j.ctx, &corev1.PersistentVolumeClaim{ObjectMeta: j.named(s.claim(1))}))
	j.remove(&corev1.Pod{ObjectMeta: j.named(s.pod(1))})
	var request []string
	j.await("a request to accept the loss", func(context.Context) error {
		j.refresh(s.set)
		request = consent.FindStringSubmatch(strings.Join(s.messages(), "\n"))
		return expect(request != nil, "no condition has one")
	})
	j.patch(s.set, `{"metadata":{"annotations":{%q:%q}}}`, hwv1alpha1.AnnotationAcceptDataLoss, request[1])
	s.awaitReady()
	s.assign(tiered, 1, 0)
	j.mayDiverge = true
}

// assign waits until the replicas are in sync and the first one leads.
func (s *site) assign(partitions []*partition, replicas ...int32) {
	var assignments kadm.AlterPartitionAssignmentsReq
	var all kadm.TopicsSet
	for _, p := range partitions {
		assignments.Assign(p.name, p.index, replicas)
		all.Add(p.name, p.index)
	}
	s.await("a reassignment", func(ctx context.Context) error {
		results, err := s.admin.AlterPartitionAssignments(ctx, assignments)
		return cmp.Or(err, results.Error())
	})
	s.await("the end of the reassignment", func(ctx context.Context) error {
		_, err := s.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, all)
		for _, p := range partitions {
			_, d, missing := s.locate(ctx, p)
			done := d.Leader == replicas[0] && len(d.ISR) == len(replicas) && len(d.Replicas) == len(replicas)
			err = cmp.Or(err, missing, expect(done, "%+v", d))
		}
		return err
	})
}

// snapshot copies all volumes while the site is down.
func (s *site) snapshot() {
	s.hibernate()
	for id := range brokers {
		dir := s.volumeDir(s.claim(id))
		must(os.RemoveAll(dir + ".old"))
		must(os.CopyFS(dir+".old", os.DirFS(dir)))
	}
	s.wake()
	s.awaitReady()
}

// revert starts the site with some of its volumes from the snapshot.
func (s *site) revert(ids ...int) {
	s.hibernate()
	for _, id := range ids {
		dir := s.volumeDir(s.claim(id))
		must(os.RemoveAll(dir))
		must(os.Rename(dir+".old", dir))
	}
	s.wake()
}

// oldVolume returns broker 1 on an older copy of its volume, from which it must catch up.
func (j *journey) oldVolume() {
	s := pick(j.random, j.copies())
	s.snapshot()
	j.write()
	j.checkAll()
	s.revert(1)
	s.awaitReady()
	s.assign(j.partitions, 1, 0)
}

// oldVolumes starts the primary on volumes that are behind its bucket, which must still restore everything afterwards.
func (j *journey) oldVolumes() {
	s := j.primary
	s.snapshot()
	j.addTopic(topic{name: j.unique("late"), tiered: j.random.IntN(2) == 0}, nil)
	j.write()
	j.checkAll()
	s.awaitBackup(j.partitions)
	s.revert(0, 1)
	regardless(func() {
		j.await(s.set.Name+" to stall", func(context.Context) error { return s.has(hwv1alpha1.ConditionStalled) })
	}, func() {
		j.primary = j.beginRestore(s)
		j.resumeOnRestored()
		j.check(j.primary)
	})
}
