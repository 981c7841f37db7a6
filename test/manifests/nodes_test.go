package manifests

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/release"
)

const brokers = 3

// sourceTopics are the topics of the Mirror's source.
var sourceTopics = []string{"east-public", "east-private"}

// nodes plays the kubelets and the nodes of the ReplicaSet. A pod starts within a second, and its replicas stay in sync.
type nodes struct {
	*clustertest.Cluster
	ctx context.Context
	api client.Client
	// directories has the nodes whose pods have started.
	directories map[ident.NodeID]ident.UUID
	epoch       ident.Epoch
}

func newNodes(ctx context.Context, api client.Client) *nodes {
	n := &nodes{Cluster: clustertest.New(), ctx: ctx, api: api, directories: map[ident.NodeID]ident.UUID{}}
	n.LoadCertificatesWith(n.mountedCertificates)
	n.Commit(
		&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)},
		&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: int16(release.Current)},
	)
	return n
}

// flagValues returns the values of a flag of a pod's node.
func flagValues(pod *corev1.Pod, name string) (values []string) {
	for _, argument := range pod.Spec.Containers[0].Command {
		if value, found := strings.CutPrefix(argument, "--"+name+"="); found {
			values = append(values, value)
		}
	}
	return values
}

func (n *nodes) pods() []corev1.Pod {
	var pods corev1.PodList
	check(n.api.List(n.ctx, &pods, client.InNamespace(namespace)))
	return pods.Items
}

// run starts the new pods, and stops the cluster if it has no pods.
func (n *nodes) run() {
	pods := n.pods()
	if len(pods) == 0 && len(n.directories) > 0 {
		clear(n.directories)
		n.Lose(cluster.NoLeader, time.Now())
	}
	for _, pod := range pods {
		if pod.Status.Phase == "" {
			n.start(&pod)
		}
	}
}

func (n *nodes) start(pod *corev1.Pod) {
	id, directory := ident.NodeID(must(strconv.Atoi(flagValues(pod, "node-id")[0]))), must(ident.ParseUUID(flagValues(pod, "directory-id")[0]))
	patch := client.MergeFrom(pod.DeepCopy())
	pod.Status = corev1.PodStatus{
		Phase:      corev1.PodRunning,
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}},
	}
	check(client.IgnoreNotFound(n.api.Status().Patch(n.ctx, pod, patch)))
	_, restarted := n.directories[id]
	n.directories[id] = directory
	n.Restart(id, directory)
	n.report(id)
	if !restarted && len(n.directories) == brokers {
		n.formQuorum()
	}
}

func (n *nodes) formQuorum() {
	var voters []cluster.ReplicaState
	for _, id := range slices.Sorted(maps.Keys(n.directories)) {
		voters = append(voters, cluster.ReplicaState{Voter: cluster.Voter{ID: id, DirectoryID: n.directories[id]}, LogEndOffset: 1})
	}
	n.SetVoters(voters...)
	n.epoch++
	n.Follow(0, n.epoch)
}

func (n *nodes) report(id ident.NodeID) {
	n.Opened(id, n.directories[id])
	n.Fact(id, "", nodeapi.Fact{Kind: nodeapi.MetadataCurrent})
	n.Settle(id)
}

// reportAgain is for a new operator, which knows nothing that the nodes have reported before.
func (n *nodes) reportAgain() {
	n.ForgetFacts()
	for id := range n.directories {
		n.report(id)
	}
}

func (n *nodes) secret(name string) map[string][]byte {
	var secret corev1.Secret
	check(client.IgnoreNotFound(n.api.Get(n.ctx, client.ObjectKey{Namespace: namespace, Name: name}, &secret)))
	return secret.Data
}

func (n *nodes) mountedCertificates(set types.NamespacedName, id ident.NodeID) *mtls.Status {
	scope := identity.Scope{Namespace: set.Namespace, Name: set.Name}
	store := mtls.NewStore(identity.Identity{Scope: scope, Role: identity.Node, NodeID: id}, time.Now)
	_, _ = store.Set(n.secret(set.Name + "-" + strconv.Itoa(int(id)) + "-tls")) // The status has the error.
	return new(store.Status())
}

// mirrors returns the brokers' mirrors file.
func (n *nodes) mirrors() (configs []nodeapi.MirrorConfig) {
	if file := n.secret(replicaSet.name + "-mirrors")["mirrors.json"]; file != nil {
		check(json.Unmarshal(file, &configs))
	}
	return configs
}

// connection gives the brokers a source for their Mirrors.
type connection struct {
	cluster.Connection
	nodes *nodes
}

// open implements cluster.Opener. Like a real connection, the result reports when it has first read the metadata.
func (n *nodes) open(target cluster.Target, notify func(cluster.Change)) cluster.Connection {
	time.AfterFunc(100*time.Millisecond, func() { notify(cluster.Change{ReplicaSet: target.ReplicaSet, Everything: true}) })
	return connection{n.Open(target, notify), n}
}

func (c connection) MirrorReports(context.Context) map[ident.NodeID]nodeapi.Mirrors {
	report := nodeapi.Mirrors{Configured: true}
	for _, config := range c.nodes.mirrors() {
		report.Mirrors = append(report.Mirrors, nodeapi.MirrorReport{Name: config.Name, Revision: config.Revision})
	}
	return map[ident.NodeID]nodeapi.Mirrors{0: report, 1: report, 2: report}
}

func (c connection) MirrorSource(_ context.Context, _ ident.NodeID, name string) (nodeapi.MirrorSource, error) {
	source := nodeapi.MirrorSource{ClusterID: "east"}
	for _, config := range c.nodes.mirrors() {
		if config.Name != name {
			continue
		}
		source.Revision = config.Revision
		for i, topic := range sourceTopics {
			if selects(config.Topics, topic) {
				configs := map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000"}
				source.Topics = append(source.Topics, nodeapi.SourceTopic{Name: topic, ID: ident.UUID{0xea, byte(i)}, Partitions: 1, Configs: configs})
			}
		}
	}
	return source, nil
}

func selects(selector nodeapi.Selector, name string) bool { return must(selector.Compile())(name) }
