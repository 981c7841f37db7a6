package session

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// GroupPartition identifies a share group's state in one partition.
type GroupPartition struct {
	Group, Topic string
	ID           ident.TopicPartition
}

// Archives returns the share groups' archived records in the topics that the client may describe, and the first error. It omits
// the groups that have failed, and those whose coordinator runs a release without archives.
func Archives(ctx context.Context, client *kgo.Client, groups ...string) (archives map[GroupPartition]share.Archive, err error) {
	archives = map[GroupPartition]share.Archive{}
	for batch := range slices.Chunk(groups, GroupsPerRequest) {
		request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, name := range batch {
			request.Groups = append(request.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
		}
		for _, shard := range client.RequestSharded(ctx, request) {
			if shard.Err != nil {
				err = cmp.Or(err, shard.Err)
				continue
			}
			for _, g := range shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups {
				err = cmp.Or(err, kerr.ErrorForCode(g.ErrorCode))
				for _, t := range g.Topics {
					for _, p := range t.Partitions {
						if archive, reported := share.DescribedArchive(&p); reported {
							archives[GroupPartition{g.GroupID, t.Topic, ident.TopicPartition{Topic: t.TopicID, Index: p.Partition}}] = archive
						}
					}
				}
			}
		}
	}
	return archives, err
}
