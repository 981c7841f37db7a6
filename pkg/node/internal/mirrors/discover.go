package mirrors

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/node/internal/mirrors/source"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	topicsPerDescribe = 200
	maxConfigBytes    = 64
)

// Source describes the topics that a Mirror selects or already copies. It returns false if the broker has no such Mirror.
func (s *Service) Source(ctx context.Context, name string) (nodeapi.MirrorSource, bool) {
	_, workers := s.current()
	w := workers[name]
	if w == nil {
		return nodeapi.MirrorSource{}, false
	}
	cluster, image := w.client.Cluster(), s.options.Replicas.Image()
	defer cluster.Close()
	m, problem := cluster.Metadata(ctx, nil, func(topic string) bool {
		link := mirrorlink.Of(image, topic)
		return w.selectsTopic(topic) || link.Mirror == name && link.ReadOnly()
	})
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
	}
	return found, true
}

func describeRequest(topics []string) kmsg.Request {
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: mirrorlink.FollowedConfigs(),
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
			topic.Configs, topic.Problem = followedConfigs(r.Resources[i].Configs)
		}
		topics = append(topics, topic)
	}
	return topics
}

// followedConfigs fails on a value that it cannot use, because the default in its place could delete records.
func followedConfigs(configs []kmsg.DescribeConfigsResponseResourceConfig) (map[string]string, *nodeapi.MirrorProblem) {
	values := map[string]string{}
	for _, c := range configs {
		if c.Value == nil || !slices.Contains(mirrorlink.FollowedConfigs(), c.Name) {
			continue
		}
		if len(*c.Value) > maxConfigBytes || topicconfig.Validate(c.Name, *c.Value) != nil {
			return nil, nodeapi.Problemf(nodeapi.MirrorInvalid, "the source's %s has a value that is not valid here; change it there", c.Name)
		}
		values[c.Name] = *c.Value
	}
	return values, nil
}
