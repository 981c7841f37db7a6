package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
	"github.com/highwater-io/highwater/pkg/share"
)

// Redrive is the output of redrive. Its letters are those that it attempts to send.
type Redrive struct {
	List
	Destinations []Destination `json:"destinations"`
	// Sent counts the records that were written. It is 0 with --dry-run.
	Sent    int       `json:"sent"`
	Skipped []Skipped `json:"skipped"`

	// started has the queue's start offsets, by topic and partition.
	started map[string]map[int32]int64
	// topicIDs has the present ids of those topics.
	topicIDs map[string]ident.UUID
	toTopic  string
	// toPartitions has the started partitions of toTopic, in ascending order. admit sets it.
	toPartitions []int32
	sent         map[ID]bool
}

// Skipped is a letter that cannot be sent, and so does not count as redriven.
type Skipped struct {
	ID     ID     `json:"id"`
	Reason string `json:"reason"`
}

// Destination is a topic that receives records.
type Destination struct {
	Topic   string `json:"topic"`
	Letters int    `json:"letters"`
	// OtherGroups also receive the records. UnnamedGroups counts further ones, such as those that ACLs hide.
	OtherGroups   []string `json:"otherGroups"`
	UnnamedGroups int      `json:"unnamedGroups"`
	// Incomplete is set if there may be more, because a coordinator did not respond.
	Incomplete bool `json:"incomplete"`

	compacted bool
	maxBytes  int32
}

// plan changes nothing, and fails if the redrive would affect anything but the queue.
func (o *redriveOptions) plan(ctx context.Context, q *queue, selected []Letter) (*Redrive, error) {
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	started, topicIDs, err := q.startOffsets(ctx)
	if err != nil {
		return nil, err
	}
	if o.toTopic != "" && started[o.toTopic] == nil {
		return nil, fmt.Errorf("queue %q has no offsets in topic %s, so it could start after the records; subscribe its consumers to that topic "+
			"and let them poll once, or stop them and run: %s", q.name, o.toTopic,
			q.SuggestOn("queues", "reset", q.name, "--to", "end", "--topic", o.toTopic, "--allow-new-topics"))
	}
	r := &Redrive{
		List: List{q.name, q.topic, []Letter{}, q.unlisted}, Destinations: []Destination{}, Skipped: []Skipped{},
		started: started, topicIDs: topicIDs, toTopic: o.toTopic, sent: map[ID]bool{},
	}
	counts := r.admit(selected)
	if _, err := q.progress.after(r.Letters); err != nil {
		return nil, err
	}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		results, err := session.QueryBrokers(ctx, q.client, share.TargetQuery, share.Redrive{Queue: q.name, Topic: topic})
		if err != nil {
			return nil, err
		}
		d, err := combine(topic, counts[topic], results)
		if session.DeniedResource(err) != "" {
			err = q.cluster.MissingACL(hwv1alpha1.OperationWrite, hwv1alpha1.ResourceTopic, topic)
		}
		if err = cmp.Or(err, d.check(o.allowDuplicates)); err != nil {
			return nil, err
		}
		r.Destinations = append(r.Destinations, d)
	}
	return r, nil
}

func (q *queue) startOffsets(ctx context.Context) (started map[string]map[int32]int64, topicIDs map[string]ident.UUID, _ error) {
	described, err := kadm.NewClient(q.client).DescribeShareGroupOffsets(ctx, q.name)
	group := described[q.name]
	if err = cmp.Or(err, group.Err, group.Offsets.Error()); session.DeniedResource(err) == hwv1alpha1.ResourceGroup {
		return nil, nil, q.cluster.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceGroup, q.name)
	} else if err != nil {
		return nil, nil, fmt.Errorf("read the offsets of queue %q: %w\nFor the cause, run: %s", q.name, err, q.Suggest("status"))
	}
	started, topicIDs = map[string]map[int32]int64{}, map[string]ident.UUID{}
	for _, o := range group.Offsets.Sorted() {
		if o.StartOffset < 0 {
			continue
		}
		if started[o.Topic] == nil {
			started[o.Topic], topicIDs[o.Topic] = map[int32]int64{}, ident.UUID(o.TopicID)
		}
		started[o.Topic][o.Partition] = o.StartOffset
	}
	return started, topicIDs, nil
}

func (r *Redrive) consumes(p Place) bool {
	_, found := r.started[p.Topic][p.Partition]
	return found
}

// admit divides the letters into Letters and Skipped, and counts the former by destination.
func (r *Redrive) admit(selected []Letter) map[string]int {
	r.toPartitions = slices.Sorted(maps.Keys(r.started[r.toTopic]))
	counts := map[string]int{}
	for _, l := range selected {
		destination := cmp.Or(r.toTopic, l.Origin.Topic)
		switch {
		case !r.consumes(l.Origin) && (r.toTopic == "" || !l.Copy):
			r.skip(l, fmt.Sprintf("the queue has no offset in %s, or the client may not Describe that topic; a letter with a copy can go to --to-topic", l.Origin.key()))
		case !l.Copy && !l.isArchived() && destination != l.Origin.Topic && l.Origin.Offset >= r.started[l.Origin.Topic][l.Origin.Partition]:
			r.skip(l, fmt.Sprintf("the letter has no copy, and the queue has not passed its record in %s; try again once it has finished the earlier records", l.Origin.key()))
		default:
			r.Letters = append(r.Letters, l)
			counts[destination]++
		}
	}
	return counts
}

func (r *Redrive) skip(l Letter, reason string) { r.Skipped = append(r.Skipped, Skipped{l.ID, reason}) }

// destination returns the topic and the partition for a letter's record.
func (r *Redrive) destination(l Letter) (string, int32) {
	if r.toTopic == "" || r.toTopic == l.Origin.Topic && r.consumes(l.Origin) {
		return l.Origin.Topic, l.Origin.Partition
	}
	return r.toTopic, r.toPartitions[int(l.Origin.Partition)%len(r.toPartitions)]
}

// combine merges the brokers' responses. Whether all groups were searched does not depend on which brokers have failed, but on
// whether every partition of the offsets topic is covered.
func combine(topic string, letters int, results map[int32]session.NodeResult[share.Target]) (Destination, error) {
	d := Destination{Topic: topic, Letters: letters, OtherGroups: []string{}}
	var shards int
	var failure error
	searched := map[int32]bool{}
	for _, broker := range slices.Sorted(maps.Keys(results)) {
		target, err := results[broker].Value, results[broker].Err
		if session.DeniedResource(err) != "" {
			return d, err
		} else if err != nil && !errors.Is(failure, brokerquery.ErrUnsupported) {
			failure = fmt.Errorf("check topic %s on broker %d: %w", topic, broker, err)
		}
		d.OtherGroups, d.UnnamedGroups = append(d.OtherGroups, target.Readers...), d.UnnamedGroups+target.Unnamed
		d.compacted, d.maxBytes, shards = d.compacted || target.Compacted, max(d.maxBytes, target.MaxMessageBytes), max(shards, target.Shards)
		for _, index := range target.Searched {
			searched[index] = true
		}
	}
	if shards == 0 {
		return d, cmp.Or(failure, errors.New("no broker has the offsets topic yet; try again"))
	}
	slices.Sort(d.OtherGroups)
	d.OtherGroups, d.Incomplete = slices.Compact(d.OtherGroups), len(searched) < shards
	return d, nil
}

const retryTopicRemedy = "create a retry topic, subscribe only this queue's consumers to it, and pass --to-topic"

func (d Destination) check(allowDuplicates bool) error {
	switch {
	case d.compacted:
		return fmt.Errorf("topic %s is compacted, so a record that is sent again could replace a newer one with its key; %s", d.Topic, retryTopicRemedy)
	case allowDuplicates:
	case d.others() != "":
		return fmt.Errorf("nothing was sent, because topic %s is also read by %s, which would receive each record again\n"+
			"To spare them, %s. To send the records anyway, pass --allow-duplicates", d.Topic, d.others(), retryTopicRemedy)
	case d.Incomplete:
		return fmt.Errorf("nothing was sent, because other groups may read topic %s: a coordinator is unavailable, or runs an earlier release\n"+
			"Try again once all brokers are ready. To send the records anyway, pass --allow-duplicates", d.Topic)
	}
	return nil
}

// others describes the other groups, or returns "" if none is known.
func (d Destination) others() string {
	var names []string
	for _, group := range d.OtherGroups {
		names = append(names, strconv.Quote(group))
	}
	count := len(names) + d.UnnamedGroups
	if count == 0 {
		return ""
	} else if d.UnnamedGroups > 0 {
		names = append(names, fmt.Sprintf("%d not shown", d.UnnamedGroups))
	}
	return fmt.Sprintf("%s (%s)", session.Count(count, "other group"), strings.Join(names, ", "))
}

func (d Destination) String() string {
	text := fmt.Sprintf("Topic %s gets %s. ", d.Topic, session.Count(d.Letters, "record"))
	switch {
	case d.others() != "":
		return text + fmt.Sprintf("It is also read by %s, which will receive DUPLICATES with the header %s.", d.others(), groupHeader)
	case d.Incomplete:
		return text + "Other groups may read it and receive DUPLICATES: a coordinator did not respond."
	}
	return text + "No other group subscribes to it or has offsets in it, so none gets a duplicate. " +
		"A consumer without a group, or a new group that starts before them, also reads them."
}

// previewLetters is the number of letters that the text shows before a redrive.
const previewLetters = 20

func (r *Redrive) render(w io.Writer) {
	if len(r.Letters) > 0 || len(r.Skipped) == 0 {
		renderLetters(w, r.Letters, previewLetters)
	}
	var lines []string
	for _, d := range r.Destinations {
		lines = append(lines, d.String())
	}
	if r.toTopic == "" && len(r.Letters) > 0 {
		lines = append(lines, "A letter is sent only if its topic still has the record. With --to-topic, a copy is enough.")
	} else if slices.ContainsFunc(r.Letters, func(l Letter) bool { return !l.Copy }) {
		lines = append(lines, "A letter without a copy is sent only if its topic still has the record.")
	}
	session.Section(w, "Effects", lines)
}

// warnings describes Unlisted, and summarizes Skipped by reason.
func (r *Redrive) warnings() []string {
	lines := r.List.warnings()
	byReason := map[string][]ID{}
	for _, s := range r.Skipped {
		byReason[s.Reason] = append(byReason[s.Reason], s.ID)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		ids := byReason[reason]
		lines = append(lines, fmt.Sprintf("skipping %s (first: %s): %s", session.Count(len(ids), "letter"), ids[0], reason))
	}
	return lines
}
