package kafkaapi

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
)

// alterReplicaLogDirs handles AlterReplicaLogDirs (KIP-113), which kafka-reassign-partitions sends for a plan that names
// directories. A broker has one directory, so a request either names the place where the replica already is, or fails.
func (h *logHandler) alterReplicaLogDirs(req *wire.Request) {
	image := h.replicas.Image()
	usage := h.replicas.Usage(func(string, int32) bool { return false })
	path := describedDir(usage).Dir
	req.Reply(replicaLogDirsResponse(req.Body.(*kmsg.AlterReplicaLogDirsRequest), func(dir, name string, index int32) *kerr.Error {
		topic, exists := image.Topic(name)
		switch {
		case dir != path:
			return kerr.LogDirNotFound
		case usage.Offline:
			return kerr.KafkaStorageError
		case !exists:
			return kerr.UnknownTopicOrPartition
		}
		_, code := h.replicas.Hosted(topic, index)
		if errors.Is(code, kerr.NotLeaderForPartition) {
			return kerr.ReplicaNotAvailable // the tool retries until a reassignment has created the replica
		}
		return code
	}))
}

// replicaLogDirsResponse has one entry for each partition. As in Kafka, the last directory named for a partition counts.
func replicaLogDirsResponse(body *kmsg.AlterReplicaLogDirsRequest, result func(dir, topic string, index int32) *kerr.Error) kmsg.Response {
	targets := map[string]map[int32]string{}
	for _, dir := range body.Dirs {
		for _, t := range dir.Topics {
			for _, index := range t.Partitions {
				if targets[t.Topic] == nil {
					targets[t.Topic] = map[int32]string{}
				}
				targets[t.Topic][index] = dir.Dir
			}
		}
	}
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	for _, name := range slices.Sorted(maps.Keys(targets)) {
		topic := kmsg.AlterReplicaLogDirsResponseTopic{Topic: name}
		for _, index := range slices.Sorted(maps.Keys(targets[name])) {
			part := kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: index}
			if code := result(targets[name][index], name, index); code != nil {
				part.ErrorCode = code.Code
			}
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
