package nodeapi_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestSelectorMatchesWholeNames(t *testing.T) {
	names := []string{"", "orders", "orders-eu", "old-orders", "ORDERS", "billing", "orders\nbilling"}
	for name, c := range map[string]struct{ include, exclude, want []string }{
		"nothing by default":         {},
		"everything":                 {include: []string{".*"}, want: names},
		"literal":                    {include: []string{"orders"}, want: []string{"orders"}},
		"alternatives are anchored":  {include: []string{"orders|billing"}, want: []string{"orders", "billing"}},
		"longer alternative":         {include: []string{"orders", "orders-eu"}, want: []string{"orders", "orders-eu"}},
		"exclude takes precedence":   {include: []string{".*orders", "orders-eu"}, exclude: []string{"orders"}, want: []string{"orders-eu", "old-orders"}},
		"flags stay in their entry":  {include: []string{"(?i)BILLING", "orders"}, want: []string{"orders", "billing"}},
		"exclude alone selects none": {exclude: []string{"orders"}},
	} {
		selects, err := nodeapi.Selector{Include: c.include, Exclude: c.exclude}.Compile()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !selects(n) }); !slices.Equal(got, c.want) {
			t.Errorf("%s: selected %q, want %q", name, got, c.want)
		}
	}
}

func TestSelectorErrorQuotesTheInvalidPattern(t *testing.T) {
	for _, pattern := range []string{"*", "orders-[", "a)|(?:.*", "(?!internal).*"} {
		for _, s := range []nodeapi.Selector{{Include: []string{"ok", pattern}}, {Exclude: []string{pattern}}} {
			if _, err := s.Compile(); err == nil || !strings.Contains(err.Error(), strconv.Quote(pattern)) {
				t.Errorf("%+v: error %v", s, err)
			}
		}
	}
}
