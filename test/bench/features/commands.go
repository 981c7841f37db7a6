package features

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/strimzitest"
)

// A comparison is a feature and its reference, each as one step.
type comparison struct {
	feature
	step, referenceStep func() error
}

func (r *run) compare(input string, comparisons ...comparison) error {
	for _, c := range comparisons {
		took, err := timed(c.step)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		reference, err := timed(c.referenceStep)
		if err != nil {
			return fmt.Errorf("%s: %w", c.reference, err)
		}
		r.results.addTimes(c.feature, input, took, reference)
	}
	return nil
}

// timeCommands times the plugin's commands that read all Topics or Users.
func (r *run) timeCommands(ctx context.Context, o *objects) error {
	changed, changedErr := o.save(o.each(func(name string) string { return topicManifest(name, partitionsPerTopic+1, "retention: {time: 3d}") })...)
	scaled, scaledErr := o.save(replicaSetManifest(replicaSet, 4, 3, ""))
	strimzi := append(o.each(strimziObjects), "---\n"+strimzitest.Definition)
	strimziFile, strimziErr := o.save(strimzi...)
	configDir := filepath.Join(o.scratch, "client")
	seeds, err := o.Dev(ctx, "bootstrap", replicaSet, "--config", configDir)
	if err := errors.Join(changedErr, scaledErr, strimziErr, err); err != nil {
		return err
	}
	last := fmt.Sprint(o.prefix, o.count-1)
	dryRun := func(file string) func() error {
		return o.kubectl(ctx, "apply", "--server-side", "--dry-run=server", "-f", file)
	}
	return r.compare(fmt.Sprint(o.count),
		comparison{
			feature{"`status`", "`kubectl get` of the Topics"},
			o.plugin(ctx, "Healthy", "status"), o.kubectl(ctx, "get", "hwt"),
		},
		comparison{
			feature{"`audit`", "`kubectl get` of the Partitions, as JSON"},
			o.plugin(ctx, "Consistent", "audit"), o.kubectl(ctx, "get", "hwp", "-o", "json"),
		},
		comparison{
			feature{"`plan` to grow every Topic", "a dry run of `kubectl apply`"},
			o.plugin(ctx, o.prefix, "plan", "--server-side", "-f", changed), dryRun(changed),
		},
		comparison{
			feature{"`plan` to add a broker", "a dry run of `kubectl apply`"},
			o.plugin(ctx, replicaSet+"-3", "plan", "--server-side", "-f", scaled), dryRun(scaled),
		},
		comparison{
			feature{"`import` of a running cluster", "franz-go describes it"},
			o.plugin(ctx, last, "import", "-r", replicaSet, "--generate-passwords", "--bootstrap-server", strings.TrimSpace(string(seeds)),
				"--command-config", filepath.Join(configDir, hwv1alpha1.UserKeyJavaConfig)),
			func() error { return describeAll(ctx, kadm.NewClient(o.admin)) },
		},
		comparison{
			feature{"`import` of Strimzi's manifests", "decoding and encoding the YAML"},
			o.plugin(ctx, last, "import", strimziFile), func() error { return recode(strings.Join(strimzi, "")) },
		},
	)
}

// strimziObjects returns a KafkaTopic and a KafkaUser of the cluster in strimzitest.Definition.
func strimziObjects(name string) string {
	return fmt.Sprintf(`---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: %[1]s, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 3, replicas: 3, config: {retention.ms: 259200000}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: %[1]s, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: %[1]s}, operations: [Read, Write]}]}
`, name)
}

// describeAll reads what an import needs.
func describeAll(ctx context.Context, admin *kadm.Client) error {
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	_, configsErr := admin.DescribeTopicConfigs(ctx, topics.Names()...)
	_, aclsErr := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().Allow().AllowHosts().Deny().DenyHosts().
		Operations(kadm.OpAny).ResourcePatternType(kadm.ACLPatternAny))
	_, usersErr := admin.DescribeUserSCRAMs(ctx)
	_, quotasErr := admin.DescribeClientQuotas(ctx, false, nil)
	return errors.Join(configsErr, aclsErr, usersErr, quotasErr)
}

func recode(documents string) error {
	for document := range strings.SplitSeq(documents, "---\n") {
		var object map[string]any
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			return err
		}
		if _, err := yaml.Marshal(object); err != nil {
			return err
		}
	}
	return nil
}
