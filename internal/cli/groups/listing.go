package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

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
func (l *listing) list(ctx context.Context, admin *kadm.Client, k kind, names []string) error {
	if err := l.listAll(ctx, admin); err != nil {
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

func (l *listing) listAll(ctx context.Context, admin *kadm.Client) error {
	metadata, err := admin.Metadata(ctx, coordinatortopic.Offsets)
	if err != nil && session.DeniedResource(err) == "" { // Few principals may describe it, and it only adds a warning.
		return fmt.Errorf("read the metadata of %s: %w", coordinatortopic.Offsets, err)
	}
	leaderless := 0
	for _, p := range metadata.Topics[coordinatortopic.Offsets].Partitions {
		if p.Leader < 0 {
			leaderless++
		}
	}
	if leaderless > 0 {
		l.unlisted = append(l.unlisted, fmt.Sprintf("groups may be missing: no leader for %s of %s",
			session.Count(leaderless, "partition"), coordinatortopic.Offsets))
	}
	if l.listed, err = admin.ListGroups(ctx); err == nil {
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
