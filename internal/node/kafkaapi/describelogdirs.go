package kafkaapi

import (
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
)

// describeLogDirs handles DescribeLogDirs (KIP-113, KIP-827). Null topics select every replica on this broker. As in
// Kafka, partitions that are not here are left out, and an offline directory has KAFKA_STORAGE_ERROR and no topics.
func (h *logHandler) describeLogDirs(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeLogDirsRequest)
	if _, err := req.ReserveResponse((1 + h.replicas.Count()) * describedEntryBytes); err != nil {
		req.Fail(err)
		return
	}
	type partition struct {
		topic string
		index int32
	}
	requested := map[partition]bool{}
	for _, t := range body.Topics {
		for _, index := range t.Partitions {
			requested[partition{t.Topic, index}] = true
		}
	}
	usage := h.replicas.Usage(func(topic string, index int32) bool { return body.Topics == nil || requested[partition{topic, index}] })
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	resp.Dirs = append(resp.Dirs, describedDir(usage))
	req.Reply(resp)
}

// describedDir leaves OffsetLag at 0 and IsFuture false: a log never ends below its own high watermark, and a broker has
// no second directory to move it to. The directory cannot be cordoned either (KIP-1066).
func describedDir(usage replicas.DirUsage) kmsg.DescribeLogDirsResponseDir {
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = usage.Path
	if absolute, err := filepath.Abs(usage.Path); err == nil {
		dir.Dir = absolute
	}
	if usage.Offline {
		dir.ErrorCode = kerr.KafkaStorageError.Code
	}
	if usage.Space.TotalBytes > 0 {
		dir.TotalBytes, dir.UsableBytes = usage.Space.TotalBytes, usage.Space.FreeBytes
	}
	for i, log := range usage.Logs {
		if i == 0 || log.Topic != usage.Logs[i-1].Topic {
			dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: log.Topic})
		}
		topic := &dir.Topics[len(dir.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: log.Index, Size: log.Bytes})
	}
	return dir
}
