package security

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// admin returns a client of the super user.
func (m *matrix) admin(ctx context.Context) *kgo.Client {
	seed := fw.Must(m.Local.Address(ctx, m.broker, mutualListener.port))
	return fw.Must(kgo.NewClient(kgo.SeedBrokers(seed), kgo.DialTLSConfig(m.tlsConfig(m.credentials[superUser].client))))
}

// createScratchTopic creates a topic whose only replica is on the broker, so that its leader never changes.
func (m *matrix) createScratchTopic(ctx context.Context, cl *kgo.Client, name string) [16]byte {
	request := createTopic(name)
	topic := &request.Topics[0]
	topic.NumPartitions, topic.ReplicationFactor = -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{m.broker}}}
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}}
	created := fw.Must(request.RequestWith(ctx, cl)).Topics[0]
	Expect(kerr.ErrorForCode(created.ErrorCode)).To(Succeed())
	return created.TopicID
}

// createResources creates the topics, groups, transactional id and ACL that the requests read, change and delete.
func (m *matrix) createResources(ctx context.Context) {
	cl := m.admin(ctx)
	defer cl.Close()
	admin := kadm.NewClient(cl)
	// A User is Ready before all brokers have applied its credentials.
	Eventually(ctx, cl.Ping).Should(Succeed())

	m.topicIDs = map[string][16]byte{}
	for _, name := range []string{topicRead, topicWritten, topicMarked, topicTrimmed, topicAltered, topicReassigned, topicDeleted, topicDeletedByID} {
		m.topicIDs[name] = m.createScratchTopic(ctx, cl, name)
	}
	Expect(fw.Must(createACL(scratchUserGone).RequestWith(ctx, cl)).Results).To(HaveEach(HaveField("ErrorCode", BeZero())))
	m.awaitMetadata(ctx, cl)
	Expect(cl.ProduceSync(ctx, &kgo.Record{Topic: topicRead, Value: []byte(canary)}, &kgo.Record{Topic: topicTrimmed}).FirstErr()).To(Succeed())
	m.batch = batch.NewBuilder(0, -1, time.Now().UnixMilli()).Append(nil, []byte(canary)).Build()

	m.createTransactions(ctx, cl)

	candidate := 0
	committing := []*string{&m.groups.read, &m.groups.committed, &m.groups.cleared, &m.groups.deleted}
	for _, group := range append(committing, &m.groups.joined, &m.queues.joined, &m.queues.reset, &m.queues.cleared) {
		Eventually(ctx, func() int32 {
			candidate++
			*group = fmt.Sprintf("%sgroup-%03d", scratchPrefix, candidate)
			if found := admin.FindGroupCoordinators(ctx, *group)[*group]; found.Err == nil {
				return found.NodeID
			}
			return -1
		}).Should(Equal(m.broker))
		if slices.Contains(committing, group) {
			offsets := kadm.Offsets{topicRead: {0: {Topic: topicRead, At: 1, LeaderEpoch: -1, Metadata: canary}}}
			Eventually(ctx, func() error { return admin.CommitAllOffsets(ctx, *group, offsets) }).Should(Succeed())
		}
	}
	m.createQueues(ctx, cl)
}

const barrierPrefix = "barrier-"

// awaitMetadata waits until every broker has applied all earlier changes to the metadata.
func (m *matrix) awaitMetadata(ctx context.Context, cl *kgo.Client) {
	barrier := barrierPrefix + rand.Text()
	m.createScratchTopic(ctx, cl, barrier)
	for id := range m.NodePods(ctx) {
		Eventually(ctx, func(g Gomega) {
			request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &barrier}}}
			g.Expect(request.RequestWith(ctx, cl.Broker(int(id)))).To(HaveField("Topics", HaveEach(HaveField("ErrorCode", BeZero()))))
		}).Should(Succeed())
	}
}

// observe returns each aspect of the cluster's state that a request of the matrix can change.
func (m *matrix) observe(ctx context.Context) map[string]any {
	cl := m.admin(ctx)
	defer cl.Close()
	m.awaitMetadata(ctx, cl)
	admin := kadm.NewClient(cl)

	topics := fw.Must(admin.ListTopics(ctx))
	configOf := func(configs kadm.ResourceConfigs, err error) map[string]string {
		Expect(err).NotTo(HaveOccurred())
		Expect(configs).To(HaveExactElements(HaveField("Err", Succeed())))
		values := map[string]string{}
		for _, c := range configs[0].Configs {
			values[c.Key] = c.MaybeValue()
		}
		return values
	}
	groupConfig := map[string]*string{}
	for _, c := range fw.Must((&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: groupAltered,
	}}}).RequestWith(ctx, cl)).Resources[0].Configs {
		groupConfig[c.Name] = c.Value
	}
	offsetOf := func(topic string, list func(context.Context, ...string) (kadm.ListedOffsets, error)) int64 {
		listed := fw.Must(list(ctx, topic))
		Expect(listed.Error()).To(Succeed())
		return listed[topic][0].Offset
	}
	committedBy := func(group string) []kadm.Offset {
		return fw.Must(admin.FetchOffsets(ctx, group)).Offsets().Sorted()
	}
	var acls []string
	for _, acl := range fw.Must(admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts()))[0].Described {
		acls = append(acls, fmt.Sprint(acl))
	}
	slices.Sort(acls)
	return map[string]any{
		"topics":            slices.DeleteFunc(topics.Names(), func(name string) bool { return strings.HasPrefix(name, barrierPrefix) }),
		"partitions":        len(topics[topicAltered].Partitions),
		"replicas":          topics[topicReassigned].Partitions[0].Replicas,
		"topic config":      configOf(admin.DescribeTopicConfigs(ctx, topicAltered)),
		"broker config":     configOf(admin.DescribeBrokerConfigs(ctx)),
		"group config":      groupConfig,
		"log start offset":  offsetOf(topicTrimmed, admin.ListStartOffsets),
		"log end offset":    offsetOf(topicWritten, admin.ListEndOffsets),
		"markers":           offsetOf(topicMarked, admin.ListEndOffsets),
		"transactional ids": fw.Must(admin.ListTransactions(ctx, nil, nil)).TransactionalIDs(),
		"groups":            fw.Must(admin.ListGroups(ctx)).Groups(),
		"committed offsets": committedBy(m.groups.committed),
		"deleted offsets":   committedBy(m.groups.cleared),
		"reset queue":       fw.Must(workload.StartOffsets(ctx, cl, m.queues.reset, topicRead)),
		"cleared queue":     fw.Must(workload.StartOffsets(ctx, cl, m.queues.cleared, topicRead)),
		"ACLs":              acls,
		"SCRAM users":       slices.Sorted(maps.Keys(fw.Must(admin.DescribeUserSCRAMs(ctx)))),
		"quotas":            len(fw.Must(admin.DescribeClientQuotas(ctx, false, nil))),
	}
}
