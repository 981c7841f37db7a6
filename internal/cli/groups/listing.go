package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// listing has the groups that a command reports on.
type listing struct {
	listed kadm.ListedGroups
	// others has the groups that were requested, but are of the other kind.
	others []kadm.ListedGroup
	// unlisted has the reasons why listed may lack groups.
	unlisted []string
	// denied has the groups and topics that the client has learned of, but may not describe.
	denied []hwv1alpha1.ACLResource
}

// withoutDenied calls request for names. kadm fails a request as a whole if the client may not describe one of its
// resources, so it then repeats the request for each name.
func (l *listing) withoutDenied(resource hwv1alpha1.ACLResourceType, names []string, request func(...string) error) {
	if len(names) == 0 {
		return
	}
	switch denied := session.DeniedResource(request(names...)); {
	case denied != "" && len(names) > 1:
		for _, name := range names {
			l.withoutDenied(resource, []string{name}, request)
		}
	case denied == resource:
		l.denied = append(l.denied, hwv1alpha1.ACLResource{Type: resource, Name: names[0]})
	}
}

func (l *listing) isDenied(resource hwv1alpha1.ACLResourceType, name string) bool {
	return slices.Contains(l.denied, hwv1alpha1.ACLResource{Type: resource, Name: name})
}

func (l *listing) allowedGroups(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return l.isDenied(hwv1alpha1.ResourceGroup, name) })
}

// list finds the groups that a command reports on.
func (r request) list(ctx context.Context, client *kgo.Client) (listing, error) {
	if r.kind == shareGroups {
		if err := r.cluster.CheckQueues(ctx, client); err != nil {
			return listing{}, err
		}
	}
	all, err := listAll(ctx, client)
	return all.only(r.kind, r.names), err
}

// only returns the named groups of a kind, or all of that kind if names is empty.
func (l *listing) only(k kind, names []string) listing {
	selected := listing{listed: kadm.ListedGroups{}, unlisted: l.unlisted}
	for name, g := range l.listed {
		switch {
		case len(names) > 0 && !slices.Contains(names, name):
		case kindOf(g) != k:
			selected.others = append(selected.others, g)
		default:
			selected.listed[name] = g
		}
	}
	if len(names) > 0 && len(selected.listed) == len(names) {
		selected.unlisted = nil
	}
	return selected
}

// listAll precedes the other requests, because looking up the coordinator of an unknown group would create the offsets topic.
func listAll(ctx context.Context, client *kgo.Client) (l listing, err error) {
	leaderless, err := leaderlessCoordinators(ctx, client)
	if err != nil {
		return l, fmt.Errorf("read the metadata of %s: %w", coordinatortopic.Offsets, err)
	}
	if leaderless > 0 {
		l.unlisted = append(l.unlisted, fmt.Sprintf("groups may be missing: no leader for %s of %s",
			session.Count(leaderless, "partition"), coordinatortopic.Offsets))
	}
	if l.listed, err = kadm.NewClient(client).ListGroups(ctx); err == nil {
		return l, nil
	}
	shards, partial := errors.AsType[*kadm.ShardErrors](err)
	if !partial || shards.AllFailed {
		return l, fmt.Errorf("list groups: %w", err)
	}
	for _, shard := range shards.Errs {
		l.unlisted = append(l.unlisted,
			fmt.Sprintf("groups may be missing: broker %d did not list its groups: %v", shard.Broker.NodeID, shard.Err))
	}
	slices.Sort(l.unlisted)
	return l, nil
}

// leaderlessCoordinators counts the partitions of the offsets topic that have no leader. Few principals may describe that
// topic, and naming it would log a denial, so the request lists the topics from that one on.
func leaderlessCoordinators(ctx context.Context, client *kgo.Client) (leaderless int, err error) {
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: coordinatortopic.Offsets}
	response, err := request.RequestWith(ctx, client)
	if err != nil || len(response.Topics) == 0 || *response.Topics[0].Topic != request.Cursor.Topic {
		return 0, err
	}
	for _, p := range response.Topics[0].Partitions {
		if p.LeaderID < 0 {
			leaderless++
		}
	}
	return leaderless, nil
}
