package framework

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/localkube/assets"
	"github.com/highwater-io/highwater/internal/localkube/kubelet"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
)

// Local gives specs access to the processes, volumes and network links of the local backend.
type Local struct {
	*highwatertest.Cluster
	// Pods reads the volumes and metrics of pods.
	Pods *devcluster.Cluster
	// Network injects faults into single links and resolves pod addresses.
	Network *localkube.Remote
	// AuditLog is the path of the audit log if Setup.Audit is set.
	AuditLog string

	dials atomic.Uint32
	bin   string // a private copy of the binaries if Setup.CustomImages is set
}

func (c *Cluster) startLocal(ctx context.Context, setup Setup) {
	By("starting envtest and Highwater")
	dir := Must(os.MkdirTemp("", "highwater-e2e-"))
	DeferCleanup(func() {
		if Flags.keep || CurrentSpecReport().Failed() {
			AddReportEntry("State directory", dir)
			return
		}
		Expect(os.RemoveAll(dir)).To(Succeed())
	})
	Expect(os.Mkdir(filepath.Join(dir, "logs"), 0o755)).To(Succeed())
	openLog := func(name string) *os.File {
		file := Must(os.Create(filepath.Join(dir, "logs", name)))
		DeferCleanup(file.Close)
		return file
	}

	local := &Local{Network: localkube.Connect(dir)}
	env := &envtest.Environment{
		UseExistingCluster: new(false), BinaryAssetsDirectory: Must(assets.Dir(ctx, os.Stderr)),
		ControlPlaneStartTimeout: Seconds(180), ControlPlaneStopTimeout: Seconds(90),
	}
	server := env.ControlPlane.GetAPIServer()
	server.Configure().Set("enable-admission-plugins", "OwnerReferencesPermissionEnforcement") // As on OpenShift.
	server.Err = openLog("kube-apiserver.log")
	if setup.Audit {
		local.AuditLog = enableAudit(server, dir)
	}
	Must(env.Start())
	DeferCleanup(env.Stop)

	options := highwatertest.Options{
		Dir: dir, AddressMode: Flags.addressMode, MaxRestartBackoff: cmp.Or(setup.MaxRestartBackoff, time.Minute),
		Log: logr.FromSlogHandler(slog.NewTextHandler(openLog("runtime.log"), nil)),
	}
	if Flags.bin != "" {
		options.BinDir = Path(Flags.bin)
	}
	if setup.CustomImages {
		local.bin = linkBinaries(ctx, options.BinDir)
		options.BinDir = local.bin
	}
	local.Cluster = Must(highwatertest.Start(ctx, env, options))
	DeferCleanup(local.Stop)
	local.Pods = &devcluster.Cluster{Dir: dir, Kubeconfig: local.Kubeconfig(), Client: local.Client()}

	c.Local, c.Client, c.Namespace = local, local.Client(), devcluster.Namespace
	c.kubectl, c.kubeconfig = env.ControlPlane.KubectlPath, local.Kubeconfig()
	Expect(c.Client.Patch(ctx, RestrictedNamespace(c.Namespace), client.Merge)).To(Succeed())
}

func enableAudit(server *envtest.APIServer, dir string) (log string) {
	const rules = `{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [{"level": "Metadata"}]}`
	policy, log := filepath.Join(dir, "audit-policy.json"), filepath.Join(dir, "logs", "audit.log")
	Expect(os.WriteFile(policy, []byte(rules), 0o644)).To(Succeed())
	server.Configure().Set("audit-policy-file", policy).Set("audit-log-path", log)
	return log
}

// linkBinaries returns a temporary directory with the binaries in source. It builds them if source is empty.
func linkBinaries(ctx context.Context, source string) string {
	dir := GinkgoT().TempDir()
	if source == "" {
		Expect(highwatertest.Build(ctx, dir)).To(Succeed())
		return dir
	}
	for _, name := range []string{"highwater-node", "highwater-operator"} {
		Expect(os.Symlink(filepath.Join(source, name), filepath.Join(dir, name))).To(Succeed())
	}
	return dir
}

// AddImage makes pods with this image run the executables in dir. If it has none, they fail to start. All other
// images run the build under test.
func (l *Local) AddImage(image, dir string) {
	GinkgoHelper()
	Expect(l.bin).NotTo(BeEmpty(), "set Setup.CustomImages")
	link := kubelet.ImageDir(l.bin, image)
	Expect(os.MkdirAll(filepath.Dir(link), 0o755)).To(Succeed())
	Expect(os.Symlink(dir, link)).To(Succeed())
}

// Operator is the operator's name in KillProcess and PIDs.
const Operator = "operator"

// KillProcess sends SIGKILL to a pod's process or to the Operator and returns the PIDs. It fails if none is running.
func (l *Local) KillProcess(name string) ([]int, error) {
	return localkube.Signal(l.Dir(), name, localkube.Kill)
}

// PIDs returns the running processes of a pod or of the Operator. It fails if there are none.
func (l *Local) PIDs(name string) ([]int, error) { return localkube.Signal(l.Dir(), name, 0) }

// Address returns the address of a node's named port.
func (l *Local) Address(ctx context.Context, id int32, port string) (string, error) {
	return l.Network.PodAddress(ctx, devcluster.Namespace, PodName(id), port)
}

// Viewer connects to the nodes' own ports with the plugin's certificate.
func (l *Local) Viewer(ctx context.Context) *devcluster.Peer {
	GinkgoHelper()
	return Must(l.Pods.Viewer(ctx, ReplicaSetName))
}

// Seeds returns the current client addresses of the brokers.
func (l *Local) Seeds(ctx context.Context) ([]string, error) {
	return l.Bootstrap(ctx, &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: devcluster.Namespace, Name: ReplicaSetName}})
}

// CutReplication blocks replica fetches between a broker and the pod peer ("*" for all). Heartbeats continue.
func (l *Local) CutReplication(ctx context.Context, id int32, peer string) {
	GinkgoHelper()
	Expect(l.Network.Fault(ctx, localkube.FaultRequest{Action: "cut", From: PodName(id), To: peer, Listener: "INTERNAL"})).To(Succeed())
}

// HealReplication reverts CutReplication.
func (l *Local) HealReplication(ctx context.Context, id int32, peer string) {
	GinkgoHelper()
	Expect(l.Network.Fault(ctx, localkube.FaultRequest{Action: "heal", From: PodName(id), To: peer, Listener: "INTERNAL"})).To(Succeed())
}
