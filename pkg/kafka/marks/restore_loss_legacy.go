package marks

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// lossFromText reads a loss of releases up to 0.4.0, which stored only its description, under a key that ends with a
// hash. These formats are frozen, whatever Loss.String returns. The result has no Kind for any other text.
func lossFromText(text string) Loss {
	if name, is := strings.CutPrefix(text, "the erased topic "); is {
		return Loss{Kind: ErasedTopic, Name: name}
	}
	if after, is := strings.CutPrefix(text, "the changes of the metadata after "); is {
		at, _ := time.Parse(time.RFC3339, after)
		return Loss{Kind: LostMetadata, AfterSeconds: at.Unix()}
	}
	partition, offsets, _ := strings.Cut(text, " ")
	dash := strings.LastIndexByte(partition, '-')
	index, err := strconv.ParseInt(partition[dash+1:], 10, 32)
	if dash < 0 || err != nil {
		return Loss{}
	}
	l := Loss{Kind: LostPartition, Name: partition[:dash], Partition: int32(index)}
	if offsets == "all offsets" {
		return l
	}
	var last ident.Offset
	if _, err := fmt.Sscanf(offsets, "offsets %d-%d", &l.From, &last); err != nil {
		return Loss{}
	}
	l.Kind, l.Below = LostOffsets, last+1
	return l
}
