package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// concurrentReads is how many requests a broker serves on each route.
const concurrentReads = 2

// Point is a restore point in a report.
type Point struct {
	// Time selects the point as restore.at.
	Time          time.Time `json:"time"`
	RecoveryPoint time.Time `json:"recoveryPoint,omitzero"`
	// TopicCount and Bytes exclude the internal topics.
	TopicCount int    `json:"topicCount"`
	Bytes      int64  `json:"bytes"`
	Requested  bool   `json:"requested,omitempty"`
	BeforeLoss bool   `json:"beforeLoss,omitempty"`
	Omitted    string `json:"omitted,omitempty"`
	Damage     string `json:"damage,omitempty"`
	// Topics has only those that the command has selected.
	Topics []Topic `json:"topics,omitempty"`
}

// Topic is a topic in a restore point. An erased one has no partitions.
type Topic struct {
	Name       string      `json:"name"`
	ID         ident.UUID  `json:"topicId"`
	Erased     bool        `json:"erased,omitempty"`
	Partitions []Partition `json:"partitions,omitempty"`
}

// Partition has the offsets from Start to before End.
type Partition struct {
	Index   int32        `json:"partition"`
	Start   ident.Offset `json:"start"`
	End     ident.Offset `json:"end"`
	Bytes   int64        `json:"bytes"`
	Omitted bool         `json:"omitted,omitempty"`
}

func pointOf(p nodeapi.RestorePoint) Point {
	return Point{
		Time: timeOf(p.AtMs), RecoveryPoint: timeOf(p.RecoveryPointMs), TopicCount: p.Topics, Bytes: p.Bytes,
		Requested: p.RequestedAtMs != 0, BeforeLoss: p.BeforeLoss, Omitted: p.Omitted, Damage: p.Damage,
	}
}

// withTopics returns a point with the named topic, or with all for "".
func withTopics(c nodeapi.RestorePointContent, name string) Point {
	point := pointOf(c.RestorePoint)
	if c.Invalid != "" {
		point.Damage = c.Invalid
	}
	for _, t := range selectTopics(c, name) {
		topic := Topic{Name: t.Name, ID: t.ID, Erased: t.Erased}
		for i, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, Partition{int32(i), p.Start, p.End, p.Bytes, p.Pin == ""})
		}
		point.Topics = append(point.Topics, topic)
	}
	return point
}

func selectTopics(c nodeapi.RestorePointContent, name string) []nodeapi.RestorePointTopic {
	return slices.DeleteFunc(slices.Clone(c.Content), func(t nodeapi.RestorePointTopic) bool { return name != "" && t.Name != name })
}

// offers reports whether a point has a topic that is not erased.
func offers(c nodeapi.RestorePointContent, name string) bool {
	return slices.ContainsFunc(c.Content, func(t nodeapi.RestorePointTopic) bool { return t.Name == name && !t.Erased })
}

// notes summarizes the flags of a point.
func (p Point) notes() string {
	var notes []string
	add := func(note string, applies bool) {
		if applies {
			notes = append(notes, note)
		}
	}
	add("requested", p.Requested)
	add("before a loss", p.BeforeLoss)
	add("omitted", p.Omitted != "")
	add("damaged", p.Damage != "")
	return strings.Join(notes, ", ")
}

var errNoBackup = errors.New("the bucket has no backup under this prefix; check the prefix, and that spec.tieredStorage.backup is set")

const noPoints = "the backup has no restore points; spec.tieredStorage.backup.keep adds them"

func listPoints(ctx context.Context, r reader) (nodeapi.RestorePoints, error) {
	all, err := r.list(ctx)
	switch {
	case err != nil:
		return all, fmt.Errorf("list the restore points: %w", err)
	case len(all.Points) == 0 && all.BackupAtMs == 0:
		return all, errNoBackup
	}
	return all, nil
}

// upTo returns the points at or before a time, or all for the zero time.
func upTo(all []nodeapi.RestorePoint, at time.Time) []nodeapi.RestorePoint {
	return slices.DeleteFunc(slices.Clone(all), func(p nodeapi.RestorePoint) bool { return !at.IsZero() && p.AtMs > at.UnixMilli() })
}

// choose returns the point that restore.at would select, or the newest for the zero time.
func choose(all []nodeapi.RestorePoint, at time.Time) (nodeapi.RestorePoint, error) {
	switch earlier := upTo(all, at); {
	case len(all) == 0:
		return nodeapi.RestorePoint{}, errors.New(noPoints)
	case len(earlier) == 0:
		return nodeapi.RestorePoint{}, fmt.Errorf("no restore point is at or before %s; the oldest is %s", stamp(at), stamp(timeOf(all[0].AtMs)))
	default:
		return earlier[len(earlier)-1], nil
	}
}

// errRemoved means that a listed point has since been thinned, or has expired.
var errRemoved = errors.New("was thinned or has expired while it was read, which is no damage; run the command again")

func removed(p nodeapi.RestorePoint) error {
	return fmt.Errorf("restore point %s %w", stamp(timeOf(p.AtMs)), errRemoved)
}

// isRemoved is false if the list cannot be read.
func isRemoved(ctx context.Context, r reader, p nodeapi.RestorePoint) bool {
	all, err := listPoints(ctx, r)
	return err == nil && !slices.ContainsFunc(all.Points, func(listed nodeapi.RestorePoint) bool { return listed.ID == p.ID })
}

// describe reads the topics of a listed point.
func describe(ctx context.Context, r reader, p nodeapi.RestorePoint) (nodeapi.RestorePointContent, error) {
	content, err := r.describe(ctx, p.ID)
	content.RestorePoint = p
	switch {
	case (err != nil || content.Invalid != "") && isRemoved(ctx, r, p):
		return content, removed(p)
	case err != nil:
		return content, fmt.Errorf("read restore point %s: %w", stamp(timeOf(p.AtMs)), err)
	}
	return content, nil
}

// history returns the points that have a topic, with only that topic, and those whose topics cannot be read.
func history(ctx context.Context, r reader, all []nodeapi.RestorePoint, topic string) ([]nodeapi.RestorePointContent, error) {
	contents := make([]nodeapi.RestorePointContent, len(all))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(concurrentReads)
	for i, p := range all {
		reads.Go(func() error {
			content, err := describe(ctx, r, p)
			if errors.Is(err, errRemoved) {
				return nil
			}
			content.Content = selectTopics(content, topic)
			contents[i] = content
			return err
		})
	}
	err := reads.Wait()
	return slices.DeleteFunc(contents, func(c nodeapi.RestorePointContent) bool { return len(c.Content) == 0 && c.Invalid == "" }), err
}
