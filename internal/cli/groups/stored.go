package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// noOffset is the offset of a partition in which a group starts where its reset policy specifies.
const noOffset = -1

// offsets are by topic and partition.
type offsets map[string]map[int32]int64

func (o offsets) get(topic string, partition int32) int64 {
	if offset, found := o[topic][partition]; found {
		return max(offset, noOffset)
	}
	return noOffset
}

func (o offsets) set(topic string, partition int32, offset int64) {
	if o[topic] == nil {
		o[topic] = map[int32]int64{}
	}
	o[topic][partition] = offset
}

// topics selects the whole topics that have offsets.
func (o offsets) topics() selection {
	all := selection{}
	for topic := range o {
		all[topic] = nil
	}
	return all
}

// stored is what a coordinator has of a group of either kind.
type stored struct {
	// missing explains why the group was not found. It is nil if the group exists.
	missing error
	members []Member
	// offsets are the committed offsets of a consumer group, or the start offsets of a share group.
	offsets offsets
}

func (s stored) sameOffsets(other stored) bool {
	return maps.EqualFunc(s.offsets, other.offsets, maps.Equal[map[int32]int64, map[int32]int64])
}

// read fails unless it knows the group's members and offsets, or knows that the client can see no group with that name.
func (r request) read(ctx context.Context, client *kgo.Client) (stored, error) {
	name, result := r.names[0], stored{offsets: offsets{}}
	groups, err := r.list(ctx, client)
	if err != nil {
		return result, err
	}
	var l *listing
	var incomplete error
	if r.kind == shareGroups {
		o := describeQueues(ctx, client, groups)
		described, hasMembers := o.described[name]
		starts, hasOffsets := o.offsets[name]
		if l, incomplete = &o.listing, cmp.Or(described.Err, starts.Err, starts.Offsets.Error()); !hasMembers || !hasOffsets {
			incomplete = errNoResponse
		}
		result.members = queueMembers(described)
		starts.Offsets.Each(func(o kadm.ShareOffset) { result.offsets.set(o.Topic, o.Partition, o.StartOffset) })
	} else {
		o := describeGroups(ctx, client, groups)
		g := Group{Name: name}
		committed, hasOffsets := o.committed[name]
		if l, incomplete = &o.listing, cmp.Or(o.addMembers(&g), committed.Err, committed.Fetched.Error()); !hasOffsets {
			incomplete = errNoResponse
		}
		result.members = g.Members
		committed.Fetched.Each(func(o kadm.OffsetResponse) { result.offsets.set(o.Topic, o.Partition, o.At) })
	}
	switch {
	case len(l.others) > 0, len(l.unlisted) > 0:
		return result, r.notFound(l)
	case len(l.listed) == 0:
		result.missing = r.notFound(l)
	case l.isDenied(hwv1alpha1.ResourceGroup, name):
		return result, r.cluster.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceGroup, name)
	case incomplete != nil:
		return result, fmt.Errorf("read the members and offsets of group %q: %w\nFor the cause, run: %s", name, incomplete, r.Suggest("status"))
	}
	return result, nil
}

// readEmpty is read for a change, which a member would overwrite or miss.
func (r request) readEmpty(ctx context.Context, client *kgo.Client) (stored, error) {
	result, err := r.read(ctx, client)
	if err == nil && len(result.members) > 0 {
		err = hasMembers(r.names[0], result.members)
	}
	return result, err
}

// maxNamedMembers is the number of members that an error names.
const maxNamedMembers = 20

func hasMembers(group string, members []Member) error {
	lines := []string{fmt.Sprintf("group %q has %s, so nothing was changed:", group, session.Count(len(members), "member"))}
	members = slices.SortedFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	for _, m := range members[:min(len(members), maxNamedMembers)] {
		lines = append(lines, fmt.Sprintf("  client %q at %s (member %q)", m.ClientID, strings.TrimPrefix(m.Host, "/"), cmp.Or(m.InstanceID, m.ID)))
	}
	if more := len(members) - maxNamedMembers; more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	lines = append(lines, "Stop its consumers and try again. One that has crashed or is static stays a member until its session times out.")
	return errors.New(strings.Join(lines, "\n"))
}
