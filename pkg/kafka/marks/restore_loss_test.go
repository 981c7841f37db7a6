package marks

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func imageWith(t *testing.T, base *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(base)
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(1, 1)
}

func TestLossesOfRelease040ReadLikeTypedOnes(t *testing.T) {
	id, longest := ident.UUID{1}, strings.Repeat("n", 249)
	for text, want := range map[string]Loss{
		"eu-1.orders-12 offsets 100-199": {Kind: LostOffsets, Topic: id, Name: "eu-1.orders", Partition: 12, From: 100, Below: 200},
		longest + "-2147483647 offsets 9000000000000000000-9000000000000000001": {
			Kind: LostOffsets, Topic: id, Name: longest, Partition: 1<<31 - 1, From: 9e18, Below: 9e18 + 2,
		},
		"orders-0 all offsets":                                   {Kind: LostPartition, Topic: id, Name: "orders"},
		"the erased topic users-1":                               {Kind: ErasedTopic, Name: "users-1"},
		"the changes of the metadata after 1970-01-01T00:01:00Z": {Kind: LostMetadata, AfterSeconds: 60},
	} {
		released := restoreRecord(fmt.Sprintf("loss.%s.%.8x", want.Topic, sha256.Sum256([]byte(text))), &text)
		reworded := want.Record()
		if *reworded.Value != text {
			t.Errorf("the description is %q, want %q", *reworded.Value, text)
		}
		reworded.Value = new("any other wording")
		for _, stored := range []*metadata.ConfigRecord{released, reworded} {
			image := imageWith(t, metadata.Empty(), stored)
			if got := Losses(image); !slices.Equal(got, []Loss{want}) || !want.CoveredBy(image) {
				t.Errorf("key %s: got %#v, want %#v", stored.Name, got, want)
			}
			if left := Losses(imageWith(t, image, OriginRemoval(image, want.Topic)...)); len(left) > 0 {
				t.Errorf("key %s is not removed", stored.Name)
			}
		}
	}
}

func TestAnUnreadableLossStillCounts(t *testing.T) {
	image := imageWith(t, metadata.Empty(), restoreRecord(lossKeyPrefix(ident.UUID{1})+"0123456789012345", new("orders-0 offsets")))
	if got := Losses(image); !slices.Equal(got, []Loss{{Topic: ident.UUID{1}}}) {
		t.Errorf("got %#v", got)
	}
}
