package marks

import (
	"reflect"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func with(t *testing.T, image *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	offset, _ := image.Position()
	return delta.Image(max(offset, 0)+1, 1)
}

func TestOutdatedChangeLeavesARestoreAlone(t *testing.T) {
	request := func(requester string, id ident.UUID) TopicRestore {
		return TopicRestore{TopicSource: TopicSource{Requester: requester}, Name: "orders", TopicID: id}
	}
	topic := &metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{1}}
	pending, other := request("own", ident.UUID{}), request("other", ident.UUID{})
	begun, deleted := request("own", topic.TopicID), request("own", ident.UUID{2})
	failing := pending
	failing.Problem.Reason = "NotInBackup"
	for name, test := range map[string]struct {
		stored TopicRestore
		change BackupChanges
		want   TopicRestore
	}{
		"removal before the start":           {failing, pending.Remove(), TopicRestore{}},
		"removal after the end":              {begun, begun.Remove(), TopicRestore{}},
		"removal that races with the start":  {begun, pending.Remove(), begun},
		"removal of another Topic's request": {other, pending.Remove(), other},
		"edit before the start":              {failing, pending.Set(), pending},
		"repetition":                         {begun, pending.Set(), begun},
		"repetition for a deleted topic":     {deleted, pending.Set(), deleted},
		"successor during the restore":       {begun, other.Set(), begun},
		"successor for a deleted topic":      {deleted, other.Set(), other},
	} {
		image := with(t, metadata.Empty(), test.stored.Record())
		if test.stored.TopicID == topic.TopicID {
			image = with(t, image, topic)
		}
		image = with(t, image, BackupRecords(image, &test.change.Request().Resources[0])...)
		if got, _ := TopicRestoreOf(image, "orders"); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
