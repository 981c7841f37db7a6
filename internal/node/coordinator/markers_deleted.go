package coordinator

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	outcomeTimeout = 5 * time.Second
	// maxClockSkew is how far a coordinator's clock may be ahead of the controller's.
	maxClockSkew = 5 * time.Minute
)

// unrecordedOutcomes returns the notes that take the place of the marker in deleted topics, in case their deletion is
// undone. A topic that was recreated gets the marker as well. Transactions that began after the deletion get no note,
// or every new producer of the recreated topic would add one while a broker has not reported its replicas.
func (d *delivery) unrecordedOutcomes(image *metadata.Image, partitions []txn.Partition) (notes []deletedtopic.Note) {
	if deletedtopic.Records(image).Len() == 0 {
		return nil
	}
	for name := range txn.ByTopic(partitions) {
		for _, t := range deletedtopic.Named(image, name) {
			beganLater := d.marker.StartMillis > t.DeletedAtMs+maxClockSkew.Milliseconds()
			if !beganLater && t.AwaitsOutcome(image, d.marker.Producer.ID) {
				notes = append(notes, t.OutcomeNote(d.marker.Producer.ID, d.marker.Commit))
			}
		}
	}
	return notes
}

// recordOutcomes continues an attempt once the controller has committed the notes. An Apache Kafka controller
// rejects them, which must not block the transaction: an undo then reports the outcome as unknown.
func (d *delivery) recordOutcomes(image *metadata.Image, a attempt, notes []deletedtopic.Note) {
	ctx, cancel := context.WithTimeout(d.ctx, outcomeTimeout)
	defer cancel()
	response, err := d.controller.Request(ctx, ctrlclient.LaneDeleted, deletedtopic.Request(notes...))
	if err == nil {
		for _, r := range response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
			if r.ErrorCode != kerr.InvalidRequest.Code {
				err = kerr.ErrorForCode(r.ErrorCode)
			}
		}
	}
	if err != nil {
		a.cause = err
		d.retry(a)
		return
	}
	d.route(image, a)
}
