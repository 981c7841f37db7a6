package audit

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	sharegroup "github.com/highwater-io/highwater/pkg/share"
)

// The APIs that change groups and their offsets.
var (
	OffsetCommit            = describedBy(offsetCommit).except(fromMember)
	OffsetDelete            = describedBy(offsetDelete)
	DeleteGroups            = describedBy(deleteGroups)
	AlterShareGroupOffsets  = describedBy(alterShareGroupOffsets)
	DeleteShareGroupOffsets = describedBy(deleteShareGroupOffsets)
)

func fromMember(req *wire.Request) bool { return req.Body.(*kmsg.OffsetCommitRequest).Generation >= 0 }

// offsetCommit relies on the handler, which names the topics of the request and responds to them in order.
func offsetCommit(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, c *changes) {
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			commit := c.add(group(req.Group), resp.Topics[i].Partitions[j].ErrorCode)
			if commit.offsets == nil {
				commit.offsets = map[partition]int64{}
			}
			commit.offsets[partitionOf(t.Topic, p.Partition)] = p.Offset // The last of a partition counts.
		}
	}
}

func offsetDelete(req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse, c *changes) {
	if c.failed(group(req.Group), resp.ErrorCode) {
		return
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			c.add(group(req.Group), p.ErrorCode).detail("%s", partitionOf(t.Topic, p.Partition))
		}
	}
}

func deleteGroups(_ *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse, c *changes) {
	for _, g := range resp.Groups {
		c.add(group(g.Group), g.ErrorCode).deletes = nodeapi.DeletedGroup
	}
}

func alterShareGroupOffsets(req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse, c *changes) {
	if c.failed(group(req.GroupID), resp.ErrorCode) {
		return
	}
	if records, _ := sharegroup.ParseRedriven(req); len(records) > 0 {
		c.add(group(req.GroupID), 0).detail("redriven=%d", len(records))
	}
	offsets := map[partition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[partitionOf(t.Topic, p.Partition)] = p.StartOffset
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			key := partitionOf(t.Topic, p.Partition)
			c.add(group(req.GroupID), p.ErrorCode).detail("%s=%d", key, offsets[key])
		}
	}
}

func deleteShareGroupOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse, c *changes) {
	if c.failed(group(req.GroupID), resp.ErrorCode) {
		return
	}
	for _, t := range resp.Topics {
		c.add(group(req.GroupID), t.ErrorCode).detail("%s", t.Topic)
	}
}
