package controller

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// ErrTopicMismatch means that RestoreTopic cannot create the requested topic, or that it could not keep or protect the records.
var ErrTopicMismatch = errors.New("cannot restore the topic as specified")

// TopicBackup is what a backup has for a request to restore one topic.
type TopicBackup struct {
	Request marks.TopicRestore
	// Image is the backup's metadata. If it is nil, RestoreTopic only records Request.Problem.
	Image  *metadata.Image
	Origin marks.Origin
	// Losses are the holes that the source has from an earlier restore.
	Losses []marks.Loss
}

// RestoreTopic creates the topic of a request in one batch, with partitions that wait for their records. It returns
// ErrRestoreOutdated if the request has changed or begun, or if its topic exists.
func (c *Controller) RestoreTopic(now ident.Instant, b TopicBackup) (Decision, error) {
	if !c.active {
		return Decision{}, ErrRestoreOutdated
	}
	c.enter(now)
	defer c.plan()
	request := b.Request
	if !c.awaitsRestore(request) {
		return Decision{}, ErrRestoreOutdated
	}
	t := c.begin()
	if b.Image != nil {
		var err error
		if request.TopicID, err = t.restoreTopic(b); err != nil {
			return Decision{}, fmt.Errorf("%w: %w", ErrTopicMismatch, err)
		}
		request.Problem = marks.RestoreProblem{}
		t.add(restoredQuota(c.appended.image, request)...)
	}
	t.add(request.Record())
	check := t.admit
	if b.Image == nil { // A limit must not hide the report that it is exceeded.
		check = t.refused
	}
	if code, why := check(); code != nil {
		return Decision{}, fmt.Errorf("%w: %s", ErrTopicMismatch, why)
	}
	c.nextUnmark = c.now
	d := t.commit(nil)
	d.Reason = "restoring topic " + request.Name
	return d, nil
}

// awaitsRestore reports whether a request is the stored one, and its topic has yet to be created.
func (c *Controller) awaitsRestore(request marks.TopicRestore) bool {
	stored, requested := marks.TopicRestoreOf(c.appended.image, request.Name)
	_, exists := c.appended.image.Topic(request.Name)
	return requested && stored.SameRequest(request) && !stored.Begun() && !exists && !c.importing()
}

func (t *tx) restoreTopic(b TopicBackup) (id ident.UUID, err error) {
	request, image := b.Request, t.state().image
	if err := checkSourceFormat(b.Image); err != nil {
		return id, err
	}
	source, found := b.Image.TopicByID(b.Origin.TopicID)
	if !found || topicname.IsInternal(source.Name) || topicname.IsInternal(request.Name) {
		return id, errors.New("only a topic that is not internal can be restored")
	}
	mark, err := markFor(source)
	if err != nil {
		return id, err
	}
	if mark.Partitions > request.MaxPartitions {
		return id, fmt.Errorf("it had %d partitions; set partitions to at least that", mark.Partitions)
	}
	if why := t.c.checkNewTopic(request.Name, collisions(nil).of(image)); why != nil {
		return id, errors.New(why.message)
	}
	create := kmsg.CreateTopicsRequestTopic{
		Topic: request.Name, NumPartitions: mark.Partitions, ReplicationFactor: request.ReplicationFactor,
		Configs: t.restoredConfigs(request, safeguardsOf(b.Image, source.Name)),
	}
	created, why := t.createTopic(&create, &mark)
	if why != nil {
		return id, errors.New(why.message)
	}
	defaults := t.c.cfg.TopicDefaults
	had, _ := defaults.Values(suspension.Flatten(topicconfig.In(b.Image, source.Name))) // An invalid value counts as unset.
	gets, _ := defaults.Values(suspension.Flatten(topicconfig.In(t.state().image, request.Name)))
	if changes := changesThatLoseRecords(had, gets); len(changes) > 0 {
		return id, lossyConfigs(changes)
	}
	pauses := marks.PausesOf(b.Image, source.Name, b.Origin.Source.AtMs)
	id = created.TopicID
	t.add(mark.Record(id), b.Origin.Record(id))
	t.add(pauses.Records(id)...)
	for _, loss := range b.Losses {
		loss.Topic, loss.Name = id, request.Name
		if !loss.CoveredBy(t.state().image) {
			t.add(loss.Record())
		}
	}
	return id, nil
}

func lossyConfigs(had []string) error {
	return fmt.Errorf("it had %s, and other values would change its records; specify those, and change them after the restore",
		strings.Join(had, " and "))
}

// changesThatLoseRecords names the source's configs that a restored topic must not depart from. Less retention would
// delete what was just restored, and without compaction, values that it had removed would return from the bucket.
func changesThatLoseRecords(had, gets topicconfig.Values) (configs []string) {
	shorter := func(had, gets int64) bool { return gets >= 0 && (had < 0 || gets < had) }
	if had.Compact != gets.Compact || gets.Delete && !had.Delete {
		var policy []string
		if had.Compact {
			policy = append(policy, "compact")
		}
		if had.Delete {
			policy = append(policy, "delete")
		}
		configs = append(configs, topicconfig.CleanupPolicy+"="+strings.Join(policy, ","))
	}
	if had.Delete && gets.Delete && shorter(had.RetentionMs, gets.RetentionMs) {
		configs = append(configs, fmt.Sprintf("%s=%d", topicconfig.RetentionMs, had.RetentionMs))
	}
	if had.Delete && gets.Delete && shorter(had.RetentionBytes, gets.RetentionBytes) {
		configs = append(configs, fmt.Sprintf("%s=%d", topicconfig.RetentionBytes, had.RetentionBytes))
	}
	if had.Compact && gets.Compact && gets.MinCompactionLagMs < had.MinCompactionLagMs {
		configs = append(configs, fmt.Sprintf("%s=%d", topicconfig.MinCompactionLagMs, had.MinCompactionLagMs))
	}
	if had.Compact && gets.Compact && gets.DeleteRetentionMs < had.DeleteRetentionMs {
		configs = append(configs, fmt.Sprintf("%s=%d", topicconfig.DeleteRetentionMs, had.DeleteRetentionMs))
	}
	return configs
}

// forgetDeletedOrigins removes what the metadata has about the restores of deleted topics, as far as the batch has room.
// The origin stays while the deletion can be undone, because a tiered topic may still read its source.
func (t *tx) forgetDeletedOrigins() {
	image := t.c.appended.image
	isGone := func(id ident.UUID) bool {
		_, exists := image.TopicByID(id)
		return !exists && !deletedtopic.Has(image, id)
	}
	for id := range marks.WithPauses(image) {
		if isGone(id) && t.room() {
			t.add(marks.PausesRemoval(id))
		}
	}
	for id := range marks.WithOrigin(image) {
		if isGone(id) {
			for _, r := range marks.OriginRemoval(image, id) {
				if t.room() {
					t.add(r)
				}
			}
		}
	}
	for _, request := range marks.TopicRestores(image) {
		if _, exists := image.TopicByID(request.TopicID); request.Begun() && !exists && t.room() {
			t.add(request.Removal())
		}
	}
}
