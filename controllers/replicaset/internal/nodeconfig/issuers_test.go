package nodeconfig

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestAReplacedIssuerIsKeptFor25HoursWithoutItsKeys(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	ago := func(issuer string, d time.Duration) string {
		return fmt.Sprintf(`{"issuer":%q,"replacedAt":%q}`, issuer, now.Add(-d).Format(time.RFC3339))
	}
	file := func(issuer string, previous ...string) string {
		text := fmt.Sprintf(`{"issuer":%q,"keys":[{"kid":%[1]q}]`, issuer)
		if len(previous) > 0 {
			text += `,"previousIssuers":[` + strings.Join(previous, ",") + "]"
		}
		return text + "}"
	}
	recent, expired := file("a", ago("b", 25*time.Hour-time.Second)), file("a", ago("b", 25*time.Hour))
	for name, test := range map[string]struct{ current, stored, want string }{
		"first":             {file("a"), "", file("a")},
		"unchanged":         {file("a"), file("a"), file("a")},
		"stored is invalid": {file("a"), "{", file("a")},
		"stored is empty":   {file("a"), "{}", file("a")},
		"replaced":          {file("a"), file("b"), file("a", ago("b", 0))},
		"reverted":          {file("b"), recent, file("b", ago("a", 0))},
		"recent":            {file("a"), recent, recent},
		"expired":           {file("a"), expired, file("a")},
		"recent, no fetch":  {recent, recent, recent},
		"expired, no fetch": {expired, expired, file("a")},
		"clock was ahead":   {file("a"), file("a", ago("b", -1000*time.Hour)), file("a")},
		"too many": {
			file("a"), file("b", ago("c", 0), ago("d", 0), ago("e", 0), ago("f", 0)),
			file("a", ago("b", 0), ago("c", 0), ago("d", 0), ago("e", 0)),
		},
	} {
		if got := withPreviousIssuers(test.current, test.stored, now); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
