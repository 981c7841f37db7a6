package deadletters

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// Unlisted counts archived records whose offsets the coordinator had no room for.
type Unlisted struct {
	// The records are between First and LastOffset, together with accepted ones.
	First      Place `json:"first"`
	LastOffset int64 `json:"lastOffset"`
	Count      int64 `json:"count"`
}

// scanArchives returns the queue's archived records as letters without a copy, and sets q.unlisted. It needs q.topic.
func (q *queue) scanArchives(ctx context.Context) (letters []Letter, err error) {
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	var archives map[session.GroupPartition]share.Archive
	err = session.AwaitCoordinator(ctx, func() error {
		archives, err = session.Archives(ctx, q.client, q.name)
		return err
	})
	switch denied := session.DeniedResource(err) != ""; {
	case denied && q.topic != "": // The dead-letter topic has ACLs of its own.
	case denied:
		return nil, q.cluster.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceGroup, q.name)
	case err != nil:
		return nil, fmt.Errorf("read the archived records of queue %q: %w\nFor the cause, run: %s", q.name, err, q.Suggest("status"))
	case len(archives) == 0 && q.topic == "":
		return nil, fmt.Errorf("group %q has no dead-letter topic, and its coordinator reports no partition that the client may describe; "+
			"check its name, finish any upgrade of the cluster, or pass a former topic with --from-topic", q.name)
	}
	for _, p := range slices.SortedFunc(maps.Keys(archives), func(a, b session.GroupPartition) int { return a.ID.Compare(b.ID) }) {
		unlisted := Unlisted{First: Place{p.Topic, p.ID.Index, -1}}
		for _, run := range archives[p] {
			if run.Unlisted == 0 {
				letters = appendRun(letters, p, run)
				continue
			}
			if unlisted.Count == 0 {
				unlisted.First.Offset = int64(run.First)
			}
			unlisted.LastOffset, unlisted.Count = int64(run.Last), unlisted.Count+run.Unlisted
		}
		if unlisted.Count > 0 {
			q.unlisted = append(q.unlisted, unlisted)
		}
	}
	return letters, nil
}

func appendRun(letters []Letter, p session.GroupPartition, run share.Run) []Letter {
	for offset := int64(run.First); offset <= int64(run.Last); offset++ {
		letters = append(letters, Letter{
			ID: ID{p.Topic, p.ID.Index, offset}, Time: time.UnixMilli(run.AtMillis).UTC(), Origin: Place{p.Topic, p.ID.Index, offset},
			Cause: causeOf(run.Exhausted), Deliveries: run.Deliveries, topicID: p.ID.Topic,
		})
	}
	return letters
}

// warnings describes Unlisted.
func (l List) warnings() (lines []string) {
	for _, u := range l.Unlisted {
		lines = append(lines, fmt.Sprintf("%s has up to %s between offsets %d and %d that the list had no room for; "+
			"to process that range again, stop the consumers and use queues reset, and to avoid the limit, give the group a dead-letter topic",
			u.First.key(), session.Count(int(u.Count), "archived record"), u.First.Offset, u.LastOffset))
	}
	return lines
}

// removeRedriven removes letters from the queue's archives.
func (q *queue) removeRedriven(ctx context.Context, letters []Letter) error {
	var records []share.Archived
	for _, l := range letters {
		records = append(records, share.Archived{Topic: l.topicID, Index: l.ID.Partition, Offset: ident.Offset(l.ID.Offset)})
	}
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	err := session.AwaitCoordinator(ctx, func() error {
		response, err := share.RedrivenRequest(q.name, records).RequestWith(ctx, q.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	if session.DeniedResource(err) == hwv1alpha1.ResourceGroup {
		err = q.cluster.MissingACL(hwv1alpha1.OperationRead, hwv1alpha1.ResourceGroup, q.name)
	}
	if err != nil {
		return fmt.Errorf("store which archived records are redriven: %w", err)
	}
	return nil
}
