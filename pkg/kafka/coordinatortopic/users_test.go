package coordinatortopic_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

const coordinatorTopic = `(\b(coordinatortopic\.(Offsets|Transactions)|(group\.)?OffsetsTopic|txn\.Topic)\b|` +
	`"__(consumer_offsets|transaction_state|share_group_state)")`

// topicComparison matches such a name in a comparison, a case or a map key.
var topicComparison = regexp.MustCompile(`([=!]= |case )` + coordinatorTopic + `|` + coordinatorTopic + `( [=!]=|:)`)

func TestOnlyTheDescriptorsTellCoordinatorTopicsApart(t *testing.T) {
	source := os.DirFS("../../..")
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		for line := range strings.Lines(string(text)) {
			code, _, _ := strings.Cut(line, "//")
			mayMatch := strings.Contains(code, "opic") || strings.Contains(code, "__") // much faster than the expression
			if mayMatch && topicComparison.MatchString(code) {
				t.Errorf("%s compares a topic's name; use coordinatortopic.Of instead: %s", path, strings.TrimSpace(code))
			}
		}
		return err
	}
	for _, dir := range []string{"cmd", "controllers", "internal", "pkg"} {
		if err := fs.WalkDir(source, dir, check); err != nil {
			t.Fatal(err)
		}
	}
}
