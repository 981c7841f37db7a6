package features

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/devcluster"
)

// replicaSet is the name of the ReplicaSet that the Topics and Users reference.
const replicaSet = devcluster.SampleReplicaSet

// cluster is a local cluster, with a directory for manifests and other files.
type cluster struct {
	*devcluster.Cluster
	scratch string
}

// manifest returns a YAML document with an object of Highwater's API group.
func manifest(kind, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", hwv1alpha1.GroupVersion, kind, name, spec)
}

func replicaSetManifest(name string, brokers, voters int32, more string) string {
	return manifest(hwv1alpha1.KindReplicaSet, name, fmt.Sprintf("replicas: %d, quorum: {voters: %d}, storage: {size: 10Gi}, %s", brokers, voters, more))
}

func topicManifest(name string, partitions int32, more string) string {
	return manifest(hwv1alpha1.KindTopic, name, fmt.Sprintf("replicaSetRef: {name: %s}, partitions: %d, replicationFactor: 3, %s", replicaSet, partitions, more))
}

// save returns the path of a new file with the documents.
func (c *cluster) save(documents ...string) (string, error) {
	file, err := os.CreateTemp(c.scratch, "*.yaml")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(strings.Join(documents, ""))
	return file.Name(), errors.Join(err, file.Close())
}

func (c *cluster) apply(ctx context.Context, documents ...string) error {
	file, err := c.save(documents...)
	if err == nil {
		_, err = c.Kubectl(ctx, "apply", "--server-side", "-f", file)
	}
	return err
}

// A goal is a number of objects of one kind with a condition.
type goal struct {
	kind, condition string
	status          metav1.ConditionStatus
	// prefix selects the objects by name.
	prefix string
	count  int
}

func ready(kind, prefix string, count int) goal {
	return goal{kind, "Ready", metav1.ConditionTrue, prefix, count}
}

func listOf(kind string) *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(kind + "List"))
	return list
}

// timeApply measures from kubectl apply until the goal is reached.
func (c *cluster) timeApply(ctx context.Context, g goal, documents ...string) (time.Duration, error) {
	return c.timeUntil(ctx, g, func() error { return c.apply(ctx, documents...) })
}

// timeUntil measures from the start of an action until a watch has delivered the changes that reach the goal.
func (c *cluster) timeUntil(ctx context.Context, g goal, action func() error) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	list := listOf(g.kind)
	if err := c.Client.List(ctx, list, client.InNamespace(devcluster.Namespace), client.Limit(1)); err != nil {
		return 0, err
	}
	changes, err := c.Client.Watch(ctx, list, &client.ListOptions{
		Namespace: devcluster.Namespace, Raw: &metav1.ListOptions{ResourceVersion: list.GetResourceVersion()},
	})
	if err != nil {
		return 0, err
	}
	defer changes.Stop()
	// The API server ends a watch that is not read.
	reached := make(chan error, 1)
	go func() { reached <- g.await(changes) }()
	return timed(action, func() error { return <-reached })
}

func (g goal) await(changes watch.Interface) error {
	matching := sets.New[string]()
	var pending any
	for change := range changes.ResultChan() {
		object, isObject := change.Object.(*unstructured.Unstructured)
		if !isObject || !strings.HasPrefix(object.GetName(), g.prefix) {
			continue
		}
		var shown struct {
			Status struct {
				Conditions []metav1.Condition `json:"conditions"`
			} `json:"status"`
		}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &shown); err != nil {
			return err
		}
		// A rejection is retried only after seconds, and would otherwise appear as an unexplained delay.
		if accepted := meta.FindStatusCondition(shown.Status.Conditions, "Accepted"); accepted != nil && accepted.Status == metav1.ConditionFalse {
			program.Logf("%s %s is rejected: %s", g.kind, object.GetName(), accepted.Message)
		}
		if !meta.IsStatusConditionPresentAndEqual(shown.Status.Conditions, g.condition, g.status) {
			matching.Delete(object.GetName())
			pending = shown.Status.Conditions
		} else if matching.Insert(object.GetName()).Len() == g.count {
			return nil
		}
	}
	return fmt.Errorf("only %d of %d objects of kind %s have %s=%s; another has %v", matching.Len(), g.count, g.kind, g.condition, g.status, pending)
}

// start creates the ReplicaSet with 3 brokers and 3 voters, and returns a client of its admin User once it has settled.
func (c *cluster) start(ctx context.Context, spec string) (*kgo.Client, error) {
	if _, err := c.timeApply(ctx, ready(hwv1alpha1.KindReplicaSet, replicaSet, 1), replicaSetManifest(replicaSet, 3, 3, spec)); err != nil {
		return nil, err
	}
	if _, err := c.Kubectl(ctx, "wait", "hwrs", replicaSet, "--for=condition=Progressing=False", "--timeout=2m"); err != nil {
		return nil, err
	}
	rs, err := c.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return nil, err
	}
	login, loginErr := c.Login(ctx, rs, replicaSet+"-admin")
	seeds, err := c.Bootstrap(ctx, replicaSet)
	if err := errors.Join(loginErr, err); err != nil {
		return nil, err
	}
	return kgo.NewClient(append(login, kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))...)
}

// plugin returns a step that runs a command of the plugin, whose output must contain want.
func (c *cluster) plugin(ctx context.Context, want string, args ...string) func() error {
	return func() error {
		out, err := c.Highwater(ctx, args...)
		if exit, failed := errors.AsType[*exec.ExitError](err); failed && exit.ExitCode() == exitWarnings {
			err = nil
		}
		if err == nil && !strings.Contains(string(out), want) {
			return fmt.Errorf("the output of %s lacks %q:\n%.2000s", args[0], want, out)
		}
		return err
	}
}

// exitWarnings is the exit code of a command that has run and has findings.
const exitWarnings = 4

func (c *cluster) kubectl(ctx context.Context, args ...string) func() error {
	return func() error {
		_, err := c.Kubectl(ctx, args...)
		return err
	}
}
