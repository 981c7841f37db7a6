package importer

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

type options struct {
	files                          []string
	bootstrapServer, commandConfig string
	include, exclude               string
	brokerConfig                   []string
	target                         target
	format                         session.Format
}

// Command returns the import command.
func Command(s *session.Session) *cobra.Command {
	var o options
	var users, clusters bool
	cmd := &cobra.Command{
		Use:   "import [FILE|DIRECTORY|-]...",
		Short: "Print manifests for Strimzi objects, or for the topics and users of a running Kafka cluster",
		Long: `Print a ReplicaSet, Topics and Users for Strimzi's Kafka, KafkaNodePools, KafkaTopics and KafkaUsers, or Topics and Users for
the topics, ACLs, SCRAM users and quotas of a running Kafka cluster. The command changes nothing and needs no kubeconfig.
It names whatever it cannot carry over on stderr.

Exit codes: 0 everything was imported, 4 there are warnings, 1 the input could not be read or has nothing to import.`,
		Example: fmt.Sprintf(`  %[1]s import -r logs kafka.yaml topics/ > highwater.yaml
  kubectl get kafkas,kafkanodepools,kafkatopics,kafkausers -o yaml | %[1]s import -r logs --keep-ca -
  %[1]s import -r logs --bootstrap-server kafka:9093 --command-config client.properties`, s.Program),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.files, o.target.skipUsers, o.target.skipClusters = append(o.files, args...), !users, !clusters
			return o.run(cmd.Context(), s)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&o.files, "filename", "f", nil, "file or directory with Strimzi resources, or - for stdin; the same as an argument")
	flags.StringVar(&o.bootstrapServer, "bootstrap-server", "", "comma-separated addresses of the Kafka cluster to read from")
	flags.StringVar(&o.commandConfig, "command-config", "", "Kafka client properties file with the TLS and SASL settings of that cluster")
	flags.StringVarP(&o.target.replicaSet, "replicaset", "r", "", "name of the ReplicaSet (default: that of the Kafka resource, or each object's "+clusterLabel+" label)")
	flags.StringVarP(&o.target.namespace, "namespace", "n", "", "namespace of the new objects (default: that of each object, or none)")
	flags.StringVar(&o.include, "include", "", "import only the topics whose whole name matches this regular expression")
	flags.StringVar(&o.exclude, "exclude", "", "skip the topics whose whole name matches this regular expression")
	flags.Int64Var(&o.target.defaultPartitions, "default-partitions", 0, "partitions of a KafkaTopic without spec.partitions, if the input has no Kafka resource")
	flags.Int64Var(&o.target.defaultReplicationFactor, "default-replication-factor", 0, "replication factor of a KafkaTopic without spec.replicas, if the input has no Kafka resource")
	flags.StringArrayVar(&o.brokerConfig, "broker-config", nil,
		"NAME=VALUE of a config of the source's brokers, if the input has no Kafka resource; topics inherit Kafka's defaults for the rest")
	flags.BoolVar(&o.target.keepBrokerDefaults, "keep-broker-defaults", false,
		"set all of the source brokers' defaults on each Topic where Highwater's differ, not only those that protect records")
	flags.StringVar((*string)(&o.target.deletionPolicy), "deletion-policy", "", "deletionPolicy of the Topics: Retain, or Delete as in Strimzi (default: unset, which means Retain)")
	flags.StringVar((*string)(&o.target.partitionObjects), "partition-objects", "",
		fmt.Sprintf("partitionObjects of the new objects: All or None (default: None above %d partitions in a "+
			"cluster)", manyPartitions))
	flags.BoolVar(&clusters, "clusters", true, "convert Kafka resources to ReplicaSets; --clusters=false only reads their topic defaults")
	flags.BoolVar(&o.target.keepCA, "keep-ca", false, "reference the Secrets of Strimzi's CAs, so that clients keep their trust stores and certificates")
	flags.BoolVar(&o.target.keepAddresses, "keep-addresses", false,
		"keep the node ports, IP addresses and DNS annotations of Strimzi's Services and the hosts of its routes, which must be free")
	flags.BoolVar(&users, "users", true, "import users with their ACLs and quotas; --users=false imports only topics")
	flags.BoolVar(&o.target.generatePasswords, "generate-passwords", false, "let the operator generate new passwords, instead of referencing the existing ones")
	o.format.AddFlag(cmd)
	flags.Lookup("output").Usage = "output format: yaml or json (default: yaml)"
	return s.Bind(cmd)
}

func (o *options) live() bool { return o.bootstrapServer != "" || o.commandConfig != "" }

func (o *options) validate() error {
	switch to := o.target; {
	case o.live() && len(o.files) > 0:
		return session.Usagef("pass either manifests or --bootstrap-server and --command-config, not both")
	case !o.live() && len(o.files) == 0:
		return session.Usagef("nothing to import; pass a file, a directory, - for stdin, or --bootstrap-server")
	case o.live() && len(o.brokerConfig) > 0:
		return session.Usagef("--broker-config is only for manifests, because a running cluster reports its configs; remove it")
	case o.live() && to.replicaSet == "":
		return session.Usagef("pass --replicaset to name the ReplicaSet that hosts the Topics")
	case to.replicaSet != "" && !validReplicaSetName(to.replicaSet):
		return session.Usagef("--replicaset=%q is not a valid name; use at most %d lowercase letters, digits and hyphens", to.replicaSet, maxReplicaSetName)
	case to.namespace != "" && len(validation.IsDNS1123Label(to.namespace)) > 0:
		return session.Usagef("--namespace=%q is not a valid name; use at most 63 lowercase letters, digits and hyphens", to.namespace)
	case to.defaultPartitions < 0 || to.defaultPartitions > hwv1alpha1.MaxTopicPartitions:
		return session.Usagef("--default-partitions must be from 1 to %d", hwv1alpha1.MaxTopicPartitions)
	case to.defaultReplicationFactor < 0 || to.defaultReplicationFactor > maxReplicationFactor:
		return session.Usagef("--default-replication-factor must be from 1 to %d", maxReplicationFactor)
	case to.deletionPolicy != "" && to.deletionPolicy != hwv1alpha1.DeletionRetain && to.deletionPolicy != hwv1alpha1.DeletionDelete:
		return session.Usagef("--deletion-policy must be Retain or Delete")
	case !slices.Contains([]hwv1alpha1.PartitionObjects{"", hwv1alpha1.PartitionObjectsAll,
		hwv1alpha1.PartitionObjectsNone}, to.partitionObjects):
		return session.Usagef("--partition-objects must be All or None")
	}
	return nil
}

func (o *options) run(ctx context.Context, s *session.Session) error {
	include, includeErr := wholeName("include", o.include)
	exclude, excludeErr := wholeName("exclude", o.exclude)
	var configErr error
	o.target.brokerConfig, configErr = parseBrokerConfig(o.brokerConfig)
	if err := errors.Join(o.validate(), includeErr, excludeErr, configErr); err != nil {
		return err
	}
	var r report
	d, err := o.read(ctx, s, selection{include, exclude}, &r)
	if err != nil {
		return err
	}
	topics, users := convert(d.topics, o.target, &r), convertUsers(d.accounts, o.target, &r)
	choosePartitionObjects(d.replicaSets, topics, o.target.partitionObjects, &r)
	var converted []string
	if len(d.replicaSets) > 0 {
		converted = append(converted, session.Count(len(d.replicaSets), "cluster"))
	}
	if len(topics) > 0 {
		converted = append(converted, session.Count(len(topics), "topic"))
	}
	if len(users) > 0 {
		converted = append(converted, session.Count(len(users), "user"))
	}
	failed := r.count(failure) > 0
	if !failed && len(converted) > 0 {
		if err := render(s.Out, o.format, d.replicaSets, topics, users); err != nil {
			return err
		}
	}
	for _, line := range r.lines() {
		fmt.Fprintln(s.ErrOut, session.Text(line))
	}
	switch {
	case failed:
		return errors.New("nothing was imported, because some input could not be read")
	case len(converted) == 0:
		return errors.New("found no cluster, topic or user that can be imported")
	}
	fmt.Fprintf(s.ErrOut, "Converted %s with %s.\n", strings.Replace(strings.Join(converted, " and "), " and ", ", ", max(0, len(converted)-2)), session.Count(r.count(warning), "warning"))
	if r.count(warning) > 0 {
		return session.ErrProblem
	}
	return nil
}

func (o *options) read(ctx context.Context, s *session.Session, selected selection, r *report) (d definition, err error) {
	if !o.live() {
		return fromStrimzi(readPaths(o.files, s.In, r), selected, o.target, r), nil
	}
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	client, err := connect(ctx, o.bootstrapServer, o.commandConfig)
	if err != nil {
		return d, err
	}
	defer client.Close()
	if d.topics, err = fromKafka(ctx, client, selected, r); err == nil && !o.target.skipUsers {
		d.accounts = usersFromKafka(ctx, client, o.target, r)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return d, ctx.Err()
	}
	return d, err
}

// parseBrokerConfig returns nil without any entry. It rejects a name that sets no default of topics, which is likely a
// misspelled retention.
func parseBrokerConfig(entries []string) (config map[string]string, err error) {
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		isCount := name == "num.partitions" || name == "default.replication.factor"
		if value == "" || !isCount && len(topicDefaults(map[string]string{name: value})) == 0 {
			return nil, session.Usagef("--broker-config %.100q sets no default of topics; write it like log.retention.hours=168", entry)
		}
		if config == nil {
			config = map[string]string{}
		}
		config[name] = value
	}
	return config, nil
}

// wholeName compiles a flag's regular expression so that it matches whole names, as in Kafka's tools. It returns nil
// for an empty one.
func wholeName(flag, pattern string) (*regexp.Regexp, error) {
	if pattern == "" {
		return nil, nil
	}
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, session.Usagef("--%s: %w", flag, err)
	}
	return regexp.Compile(`^(?:` + pattern + `)$`)
}
