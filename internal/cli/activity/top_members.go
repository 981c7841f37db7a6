package activity

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// members finds the consumer group behind a Fetch request, which names none, by what its members are assigned.
type members map[assignment][]member

type assignment struct{ clientID, topic string }

type member struct{ group, host string }

func (m members) add(group, clientID, host, topic string) {
	key := assignment{clientID, topic}
	m[key] = append(m[key], member{group, strings.TrimPrefix(host, "/")})
}

// groupOf returns "" for a consumer without a group, and "a or b" if members of several groups look alike. A match on
// another host gets a question mark: it is right only if a load balancer gives the client another address at each broker.
func (m members) groupOf(client activity.Client, topic string) string {
	candidates := m[assignment{client.ID, topic}]
	onHost := func(candidate member) bool { return candidate.host == client.Host }
	anyOnHost := slices.ContainsFunc(candidates, onHost)
	var groups []string
	for _, candidate := range candidates {
		if onHost(candidate) {
			groups = append(groups, candidate.group)
		} else if !anyOnHost {
			groups = append(groups, candidate.group+"?")
		}
	}
	slices.Sort(groups)
	return strings.Join(slices.Compact(groups), " or ")
}

// describeMembers returns what it has found even if it fails.
func describeMembers(ctx context.Context, client *kgo.Client) (members, error) {
	admin, m := kadm.NewClient(client), members{}
	listed, err := admin.ListGroups(ctx)
	byType := map[string][]string{}
	for name, group := range listed {
		byType[group.GroupType] = append(byType[group.GroupType], name)
	}
	for names := range slices.Chunk(byType["classic"], session.GroupsPerRequest) {
		described, describeErr := admin.DescribeGroups(ctx, names...)
		err = cmp.Or(err, describeErr, described.Error())
		for name, group := range described {
			for _, one := range group.Members {
				if assigned, ok := one.Assigned.AsConsumer(); ok {
					for _, topic := range assigned.Topics {
						m.add(name, one.ClientID, one.ClientHost, topic.Topic)
					}
				}
			}
		}
	}
	for names := range slices.Chunk(byType["consumer"], session.GroupsPerRequest) {
		described, describeErr := admin.DescribeConsumerGroups(ctx, names...)
		err = cmp.Or(err, describeErr, described.Error())
		for name, group := range described {
			for _, one := range group.Members {
				for topic := range one.Assignment {
					m.add(name, one.ClientID, one.ClientHost, topic)
				}
			}
		}
	}
	return m, err
}
