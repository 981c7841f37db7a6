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

// list finds the named groups of a kind, or all of that kind if names is empty. It precedes the other requests, because
// looking up the coordinator of an unknown group would create the offsets topic.
func (l *listing) list(ctx context.Context, client *kgo.Client, k kind, names []string) error {
	if err := l.listAll(ctx, client); err != nil {
		return err
	}
	for name, g := range l.listed {
		if len(names) > 0 && !slices.Contains(names, name) {
			delete(l.listed, name)
		} else if kindOf(g) != k {
			l.others = append(l.others, g)
			delete(l.listed, name)
		}
	}
	if len(names) > 0 && len(l.listed) == len(names) {
		l.unlisted = nil
	}
	return nil
}

func (l *listing) listAll(ctx context.Context, client *kgo.Client) error {
	leaderless, err := leaderlessCoordinators(ctx, client)
	if err != nil {
		return fmt.Errorf("read the metadata of %s: %w", coordinatortopic.Offsets, err)
	}
	if leaderless > 0 {
		l.unlisted = append(l.unlisted, fmt.Sprintf("groups may be missing: no leader for %s of %s",
			session.Count(leaderless, "partition"), coordinatortopic.Offsets))
	}
	if l.listed, err = kadm.NewClient(client).ListGroups(ctx); err == nil {
		return nil
	}
	shards, partial := errors.AsType[*kadm.ShardErrors](err)
	if !partial || shards.AllFailed {
		return fmt.Errorf("list groups: %w", err)
	}
	for _, shard := range shards.Errs {
		l.unlisted = append(l.unlisted,
			fmt.Sprintf("groups may be missing: broker %d did not list its groups: %v", shard.Broker.NodeID, shard.Err))
	}
	slices.Sort(l.unlisted)
	return nil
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
