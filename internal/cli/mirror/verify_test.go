package mirror

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyACopyWithBothEndsOfItsSourceIsIdentical(t *testing.T) {
	for want, v := range map[string]nodeapi.MirrorVerification{
		"identical": {HighWatermark: 110},
		"identical below offset 10, where the copy ends": {HighWatermark: 10},
		"the copy lacks the offsets from 0 to 99":        {HighWatermark: 110, MissingHead: &nodeapi.OffsetRange{To: 100}},
	} {
		v.Equal, v.SourceEnd = 10, 110
		var out strings.Builder
		result := Verified{"orders", 0, v}
		writeVerified(&out, []Verified{result})
		if !strings.HasSuffix(out.String(), want+"\n") || result.failed() == strings.HasPrefix(want, "identical") {
			t.Errorf("want %q; failed is %t with\n%s", want, result.failed(), &out)
		}
	}
}
