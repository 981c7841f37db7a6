package topicname

import (
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	for name, valid := range map[string]bool{
		"orders": true, "a.B_c-9": true, "...": true, strings.Repeat("a", 249): true,
		"": false, ".": false, "..": false, "a b": false, "a/b": false, "ä": false, "a\xffb": false, strings.Repeat("a", 250): false,
	} {
		if err := Check(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
