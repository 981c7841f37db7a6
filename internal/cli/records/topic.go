package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

const (
	// metadataMinAge is how long the client may reuse metadata. Its default of 5 s would delay every failover.
	metadataMinAge = 200 * time.Millisecond
	// lookupAttempts allows for a broker that has not yet applied the creation of a topic.
	lookupAttempts = 5
	// stallInterval is how long a command waits without progress before it looks for the cause.
	stallInterval = 2 * time.Second
	// maxSuggestions is the number of existing topics that an error names.
	maxSuggestions = 10
)

// topic is a connection to the cluster for working with one topic.
type topic struct {
	name    string
	session *session.Session
	cluster *session.Cluster
	client  *kgo.Client
	admin   *kadm.Client
}

// connect returns a topic without checking that it exists. The caller must call close.
func connect(ctx context.Context, s *session.Session, name string) (*topic, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	cluster, err := s.Connect(ctx, "")
	if err != nil {
		return nil, err
	}
	t := &topic{name: name, session: s, cluster: cluster}
	if t.client, err = t.newClient(ctx, kgo.RequestRetries(3)); err != nil {
		cluster.Close()
		return nil, err
	}
	t.admin = kadm.NewClient(t.client)
	return t, nil
}

func (t *topic) newClient(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	ctx, cancel := t.session.WithTimeout(ctx)
	defer cancel()
	return t.cluster.Kafka(ctx, append(options, kgo.MetadataMinAge(metadataMinAge))...)
}

func (t *topic) close() {
	t.client.Close()
	t.cluster.Close()
}

// partitions returns the current state of the topic's partitions, and checks that selected is one of them.
func (t *topic) partitions(ctx context.Context, selected int32) (kadm.PartitionDetails, error) {
	ctx, cancel := t.session.WithTimeout(ctx)
	defer cancel()
	for attempt := 1; ; attempt++ {
		metadata, err := t.admin.Metadata(ctx, t.name)
		detail := metadata.Topics[t.name]
		switch count := len(detail.Partitions); {
		case err != nil:
			return nil, cmp.Or(t.cluster.CheckLogin(ctx), fmt.Errorf("read the metadata of topic %s: %w", t.name, err))
		case count > 0 && int(selected) >= count:
			return nil, fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", t.name, selected, count-1)
		case count > 0:
			return detail.Partitions, nil
		case detail.Err != nil && !errors.Is(detail.Err, kerr.UnknownTopicOrPartition):
			return nil, fmt.Errorf("read the metadata of topic %s: %w", t.name, detail.Err)
		case attempt == lookupAttempts:
			return nil, t.notFound(ctx)
		case !pause(ctx):
			return nil, fmt.Errorf("look up topic %s: %w", t.name, ctx.Err())
		}
	}
}

// pause waits before a retry. It returns false if ctx ends first.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(metadataMinAge):
		return true
	}
}

func (t *topic) notFound(ctx context.Context) error {
	message := fmt.Sprintf("topic %s does not exist in ReplicaSet %s; create it with a Topic object, or check that its Topic is ready", t.name, t.cluster.ReplicaSet.Name)
	details, _ := t.admin.ListTopics(ctx) // The names are only a hint.
	switch names := details.Names(); {
	case len(names) > maxSuggestions:
		message += fmt.Sprintf("\nExisting topics: %s and %d more", strings.Join(names[:maxSuggestions], ", "), len(names)-maxSuggestions)
	case len(names) > 0:
		message += "\nExisting topics: " + strings.Join(names, ", ")
	}
	return errors.New(message)
}

// explain replaces an authorization failure with the missing ACL. operation is what the command does with the topic; it
// implies Describe.
func (t *topic) explain(err error, operation hwv1alpha1.ACLOperation, group string) error {
	switch resource := session.DeniedResource(err); resource {
	case hwv1alpha1.ResourceTopic:
		return t.cluster.MissingACL(operation, resource, t.name)
	case hwv1alpha1.ResourceGroup:
		return t.cluster.MissingACL(hwv1alpha1.OperationRead, resource, group)
	}
	return err
}

// statusHint is the remedy for a partition that is unavailable.
func (t *topic) statusHint() string {
	return "For the cause and the remedy, run: " + t.session.Suggest("status")
}

// config returns the topic's effective configs.
func (t *topic) config(ctx context.Context) (topicconfig.Values, error) {
	ctx, cancel := t.session.WithTimeout(ctx)
	defer cancel()
	described, err := t.admin.DescribeTopicConfigs(ctx, t.name)
	resource, missing := described.On(t.name, nil)
	if err := cmp.Or(err, missing, resource.Err); err != nil {
		return topicconfig.Values{}, fmt.Errorf("read the configs of topic %s: %w", t.name, err)
	}
	effective := map[string]string{}
	for _, config := range resource.Configs {
		effective[config.Key] = config.MaybeValue()
	}
	values, _ := suspension.Values(nil, topicconfig.Set{Topic: topicconfig.From(effective)}) // As on the brokers, the default replaces an invalid value.
	return values, nil
}
