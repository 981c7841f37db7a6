package restore

import (
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRestoreNamesTheLastDeletedTopic(t *testing.T) {
	image := metadata.Empty()
	for i, name := range []string{"payments", "orders", "erased"} {
		deleted := deletedtopic.Topic{Name: name, ID: ident.UUID{byte(i + 1)}, Offset: ident.Offset(i), DeletedAtMs: int64(1000 * i)}
		for _, record := range deleted.Store(nil) {
			image = imagetest.With(image, record)
		}
	}
	s := state{MetadataBackup: points.MetadataBackup{Image: image}, erased: []string{"erased"}}
	if got, want := s.deletions(), (marks.Deletions{Count: 2, Last: "orders", LastAtMs: 1000}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
