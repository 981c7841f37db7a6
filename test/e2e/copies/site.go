package copies

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube/controllermanager"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/loopvolume"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	volumeBytes = 64 << 20
	// bucketClaim has the same directory in every namespace.
	bucketClaim = "bucket"
	// saslPort is the listener for the User. The specs' own clients are anonymous super users on the default port.
	saslPort = 9096
)

// site is a namespace with a ReplicaSet.
type site struct {
	*fw.Cluster
	set *hwv1alpha1.ReplicaSet
}

// newSite creates the namespace and its PVC for the bucket, but not the ReplicaSet.
func newSite(ctx context.Context, c *fw.Cluster, namespace string, brokers int32, prefix hwv1alpha1.BucketPrefix) site {
	GinkgoHelper()
	Expect(c.Client.Create(ctx, fw.RestrictedNamespace(namespace))).To(Succeed())
	return siteIn(ctx, c, namespace, brokers, prefix)
}

// siteIn is newSite in a namespace that exists.
func siteIn(ctx context.Context, c *fw.Cluster, namespace string, brokers int32, prefix hwv1alpha1.BucketPrefix) site {
	GinkgoHelper()
	Expect(c.Client.Create(ctx, &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: bucketClaim},
		Spec: corev1.PersistentVolumeClaimSpec{
			StorageClassName: new(controllermanager.SharedStorageClass), AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany},
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("10Gi")}},
		},
	})).To(Succeed())
	set := highwatertest.NewReplicaSet(namespace, "logs", brokers)
	set.Spec.Storage.Size = *resource.NewQuantity(volumeBytes, resource.BinarySI)
	set.Spec.Defaults = &hwv1alpha1.Defaults{MinInSyncReplicas: new(min(brokers, 2))}
	set.Spec.Rebalance = &hwv1alpha1.RebalanceSpec{AfterScaleUp: true}
	set.Spec.TLS = &hwv1alpha1.TLSSpec{}
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:ANONYMOUS"}}
	set.Spec.Listeners = &[]hwv1alpha1.Listener{
		{Name: "plain", Port: specs.PortExternal},
		{Name: "sasl", Port: saslPort, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}},
	}
	set.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{
		Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderDirectory, Bucket: bucketClaim, Prefix: prefix},
		Backup: &hwv1alpha1.BackupSpec{Interval: new(hwv1alpha1.Duration("2s"))},
	}
	return site{c, set}
}

// limitVolumes reserves a file system of volumeBytes for each of the first brokers. Without root, their volumes are plain
// directories, and only expectWithinVolume enforces the size.
func (s site) limitVolumes(ctx context.Context, brokers int32) {
	GinkgoHelper()
	err := loopvolume.Usable(ctx)
	if errors.Is(err, devcluster.ErrNotRun) {
		AddReportEntry("The volumes have no real size limit", err.Error())
		return
	}
	Expect(err).NotTo(HaveOccurred())
	for id := range brokers {
		dir := GinkgoT().TempDir()
		volume := &loopvolume.Volume{Dir: dir, At: filepath.Join(dir, "mnt")}
		DeferCleanup(func(ctx SpecContext) { Expect(volume.Remove(ctx)).To(Succeed()) })
		Expect(os.Mkdir(volume.At, 0o755)).To(Succeed())
		Expect(volume.Create(ctx, volumeBytes, "-b", "4096")).To(Succeed())
		claim := specs.ClaimName(s.set, id)
		Expect(s.Client.Create(ctx, &corev1.PersistentVolume{
			ObjectMeta: metav1.ObjectMeta{Name: s.set.Namespace + "-" + claim},
			Spec: corev1.PersistentVolumeSpec{
				Capacity: corev1.ResourceList{corev1.ResourceStorage: s.set.Spec.Storage.Size}, StorageClassName: controllermanager.StorageClass,
				AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, ClaimRef: &corev1.ObjectReference{Namespace: s.set.Namespace, Name: claim},
				PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: volume.At}},
			},
		})).To(Succeed())
	}
}

// directoryOf returns the directory behind a bound PVC.
func (s site) directoryOf(ctx context.Context, claimName string) string {
	GinkgoHelper()
	var claim corev1.PersistentVolumeClaim
	var volume corev1.PersistentVolume
	Expect(s.Client.Get(ctx, client.ObjectKey{Namespace: s.set.Namespace, Name: claimName}, &claim)).To(Succeed())
	Expect(s.Client.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, &volume)).To(Succeed())
	return volume.Spec.HostPath.Path
}

// fileSizes skips the files that are deleted meanwhile.
func fileSizes(dir string) map[string]int64 {
	sizes := map[string]int64{}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				sizes[path] = info.Size()
			}
		}
		return nil
	})
	return sizes
}

// fullest returns the most bytes that one broker has on its volume.
func (s site) fullest(ctx context.Context) (most int64) {
	for id := range s.set.Spec.Replicas {
		var used int64
		for _, size := range fileSizes(s.directoryOf(ctx, specs.ClaimName(s.set, id))) {
			used += size
		}
		most = max(most, used)
	}
	return most
}

// expectWithinVolume waits until every broker has room for the next round of writes.
func (s site) expectWithinVolume(ctx context.Context) {
	GinkgoHelper()
	Expect(s.fullest(ctx)).To(BeNumerically("<", volumeBytes))
	Eventually(ctx, s.fullest).Within(fw.Seconds(90)).Should(BeNumerically("<", volumeBytes/2), "uploaded segments leave the volumes")
}

func (s site) await(ctx context.Context, object client.Object, conditions ...highwatertest.Condition) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(240))
	defer cancel()
	Expect(s.Local.WaitFor(ctx, object, conditions...)).To(Succeed())
}

// edit patches the spec as a user would, whatever has changed since it was read.
func (s site) edit(ctx context.Context, change func(*hwv1alpha1.ReplicaSetSpec)) {
	GinkgoHelper()
	before := s.set.DeepCopy()
	change(&s.set.Spec)
	Expect(s.Client.Patch(ctx, s.set, client.MergeFrom(before))).To(Succeed())
}

func (s site) delete(ctx context.Context) {
	GinkgoHelper()
	namespace := fw.RestrictedNamespace(s.set.Namespace)
	Expect(s.Client.Delete(ctx, namespace)).To(Succeed())
	Eventually(ctx, func() error { return s.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace) }).Within(fw.Seconds(240)).Should(fw.BeNotFound())
}

func (s site) seeds(ctx context.Context) []string {
	GinkgoHelper()
	return fw.Must(s.Local.Bootstrap(ctx, s.set))
}

// client returns a client that is closed after the spec.
func (s site) client(ctx context.Context, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	cl := fw.Must(workload.NewClient(s.seeds(ctx), append(options, kgo.ProducerBatchCompression(kgo.NoCompression()))...))
	DeferCleanup(cl.Close)
	return cl
}

func (s site) admin(ctx context.Context) *kadm.Client { return kadm.NewClient(s.client(ctx)) }
