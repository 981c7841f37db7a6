package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AltersInternalRecords reports whether a request is one that only the operator and the nodes may send.
func AltersInternalRecords(request kmsg.Request) bool {
	alter, ok := request.(*kmsg.IncrementalAlterConfigsRequest)
	return ok && slices.ContainsFunc(alter.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		return internalChange(&r) != nil
	})
}

// configRecords returns the records that apply a part of a request.
type configRecords func(*metadata.Image, *kmsg.IncrementalAlterConfigsRequestResource) []metadata.Record

// internalChange returns nil unless a part of a request is for a broker resource in which Highwater keeps its own state.
func internalChange(r *kmsg.IncrementalAlterConfigsRequestResource) configRecords {
	if r.ResourceType != kmsg.ConfigResourceTypeBroker {
		return nil
	}
	switch r.ResourceName {
	case marks.BackupResource:
		return marks.BackupRecords
	case deletedtopic.NotesResourceName:
		return deletedtopic.NoteRecords
	case marks.RetainResource:
		return marks.RetainRecords
	case tenantlimit.ResourceName:
		return tenantlimit.Records
	}
	if _, isLoss := marks.RequestedLoss(r); isLoss {
		return lossRecords
	}
	return nil
}

func lossRecords(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) []metadata.Record {
	if loss, _ := marks.RequestedLoss(r); !loss.CoveredBy(image) {
		return []metadata.Record{loss.Record()}
	}
	return nil
}
