// Package reserved lists the config resources in which Highwater keeps its own state in the metadata log.
//
// Each is a broker resource whose name is no broker id. Clients can neither describe nor alter it, and every reader of
// Kafka's metadata format can skip it. A restore imports only what a row of [Resources] notes.
//
// The link of a topic to its Mirror is not here. It is a config of the topic, so that it goes with the topic; see package
// mirrorlink.
package reserved

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Resource is one kind of state. The package that declares its name has the encoding.
type Resource struct {
	Name string
	// Records applies a part of an IncrementalAlterConfigs request from the operator or a node. It is nil if only the
	// active controller writes the resource.
	Records func(*metadata.Image, *kmsg.IncrementalAlterConfigsRequestResource) []metadata.Record
	// accepts restricts the requests for Records, if it is set.
	accepts func(*kmsg.IncrementalAlterConfigsRequestResource) bool
	// Uncounted resources do not count against the cluster's limit on the size of configs, and need limits of their own.
	// A backup at that limit must remain restorable, and a deletion must make room.
	Uncounted bool
	// affectsTopics is nil if no change of the resource alters the status of a Topic or Partition.
	affectsTopics func(before, after *metadata.Image) bool
}

// Resources has all of them. Do not modify it.
var Resources = []Resource{
	{Name: marks.BackupResource, Records: marks.BackupRecords, affectsTopics: topicRestoresDiffer},
	{ // A restore imports the pauses of retention and the losses of its topics.
		Name: marks.RestoreResource, Records: lossRecords, accepts: reportsLoss, Uncounted: true, affectsTopics: always,
	},
	{Name: marks.RetainResource, Records: marks.RetainRecords, Uncounted: true},
	{Name: marks.GroupsResource, Records: marks.Records},
	{Name: marks.TermsResource, Uncounted: true},
	{Name: deletedtopic.ResourceName, Uncounted: true},
	{Name: deletedtopic.NotesResourceName, Records: deletedtopic.NoteRecords, Uncounted: true},
	{Name: tenantlimit.ResourceName, Records: marks.Records, Uncounted: true},
	{ // A restore imports the size limits of its topics.
		Name: tenantlimit.MarksResourceName, Uncounted: true,
	},
}

// Lookup returns the row of a config resource.
func Lookup(resource metadata.ConfigResource) (Resource, bool) {
	i := slices.IndexFunc(Resources, func(r Resource) bool { return r.Name == resource.Name })
	if resource.Type != metadata.ResourceBroker || i < 0 {
		return Resource{}, false
	}
	return Resources[i], true
}

// AlteredBy returns the resource whose Records applies a part of a request. The controller rejects every other request
// for a reserved resource, because the name is no broker id.
func AlteredBy(request *kmsg.IncrementalAlterConfigsRequestResource) (Resource, bool) {
	r, _ := Lookup(metadata.ConfigResource{Type: int8(request.ResourceType), Name: request.ResourceName})
	return r, r.Records != nil && (r.accepts == nil || r.accepts(request))
}

// Altered reports whether a request is one that only the operator and the nodes may send.
func Altered(request kmsg.Request) bool {
	alter, ok := request.(*kmsg.IncrementalAlterConfigsRequest)
	return ok && slices.ContainsFunc(alter.Resources, func(part kmsg.IncrementalAlterConfigsRequestResource) bool {
		_, altered := AlteredBy(&part)
		return altered
	})
}

// AffectsTopics reports whether the operator must reconcile all Topics and Partitions after a change of the resource.
func (r Resource) AffectsTopics(before, after *metadata.Image) bool {
	return r.affectsTopics != nil && r.affectsTopics(before, after)
}

func always(_, _ *metadata.Image) bool { return true }

// topicRestoresDiffer ignores the recovery point, which changes regularly.
func topicRestoresDiffer(before, after *metadata.Image) bool {
	return !reflect.DeepEqual(marks.TopicRestores(before), marks.TopicRestores(after))
}

func reportsLoss(request *kmsg.IncrementalAlterConfigsRequestResource) bool {
	_, isLoss := marks.RequestedLoss(request)
	return isLoss
}

func lossRecords(image *metadata.Image, request *kmsg.IncrementalAlterConfigsRequestResource) []metadata.Record {
	if loss, _ := marks.RequestedLoss(request); !loss.CoveredBy(image) {
		return []metadata.Record{loss.Record()}
	}
	return nil
}
