package mirrors

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	topicsPerDescribe = 200
	// omittedExamples is the number of omitted names in a description.
	omittedExamples = 5
	// groupsTimeout keeps an unreachable broker of the source from delaying the description of the topics.
	groupsTimeout = 3 * time.Second
)

// Source describes the topics that a Mirror selects or already copies. It returns false if the broker has no such Mirror.
func (s *Service) Source(ctx context.Context, name string) (nodeapi.MirrorSource, bool) {
	_, workers := s.current()
	w := workers[name]
	if w == nil {
		return nodeapi.MirrorSource{}, false
	}
	cluster := w.client.Cluster()
	defer cluster.Close()
	m, omitted, problem := w.listTopics(ctx, cluster, s.options.Replicas.Image(), omittedExamples)
	if problem == nil && m.ClusterID == s.options.ClusterID.String() {
		problem = nodeapi.Problemf(nodeapi.MirrorInvalid, "spec.source.bootstrapServers leads to the ReplicaSet itself, or to a cluster with the same id, such as the original of a restored backup")
	}
	found := nodeapi.MirrorSource{Revision: w.config.Revision, ClusterID: m.ClusterID}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(m.Topics)), topicsPerDescribe) {
		if problem == nil {
			problem = source.Any(ctx, cluster, func() kmsg.Request { return describeRequest(names) }, func(r *kmsg.DescribeConfigsResponse) {
				found.Topics = append(found.Topics, describedTopics(m, names, r)...)
			})
		}
	}
	if found.Problem = problem; problem != nil {
		found.Topics = nil
		return found, true
	}
	ctx, cancel := context.WithTimeout(ctx, groupsTimeout)
	defer cancel()
	found.Omitted.Topics = omitted
	found.Omitted.Groups, found.Omitted.Problem = w.omittedGroups(ctx, m, omittedExamples)
	return found, true
}

func describeRequest(topics []string) kmsg.Request {
	request := kmsg.NewPtrDescribeConfigsRequest()
	configs := slices.Concat(mirrorlink.FollowedConfigs(), mirrorlink.TieringConfigs(),
		[]string{mirrorlink.UpstreamConfigName, mirrorlink.TimestampDifferenceConfig, topicconfig.DeadLetterQueueEnable})
	for _, name := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: configs,
		})
	}
	return request
}

func describedTopics(m source.Metadata, names []string, r *kmsg.DescribeConfigsResponse) (topics []nodeapi.SourceTopic) {
	for _, name := range names {
		t := m.Topics[name]
		topic := nodeapi.SourceTopic{Name: name, ID: t.ID, Partitions: int32(len(t.Partitions)), Problem: t.Problem}
		switch i := slices.IndexFunc(r.Resources, func(r kmsg.DescribeConfigsResponseResource) bool { return r.ResourceName == name }); {
		case topic.Problem != nil:
		case i < 0 || topic.Partitions == 0:
			topic.Problem = nodeapi.Problemf(nodeapi.MirrorInvalid, "the source described the topic without configs or partitions")
		case r.Resources[i].ErrorCode != 0:
			topic.Problem = source.ProblemOf(r.Resources[i].ErrorCode, "the request for the topic's configs")
		default:
			values := configValues(r.Resources[i].Configs)
			topic.Configs, topic.Replaced = mirrorlink.Translate(values)
			topic.Tiering = mirrorlink.TieringOf(values)
			topic.Upstream = mirrorlink.ParseUpstream(values[mirrorlink.UpstreamConfigName])
		}
		topics = append(topics, topic)
	}
	return topics
}

func configValues(configs []kmsg.DescribeConfigsResponseResourceConfig) map[string]string {
	values := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values
}
