package session

import (
	"io"
	"strings"
	"testing"
)

func TestOnlyYesConfirms(t *testing.T) {
	for input, want := range map[string]bool{"yes\n": true, " YES ": true, "y\n": false, "\nyes\n": false, "": false} {
		if got := Confirm(t.Context(), strings.NewReader(input), io.Discard, "?"); got != want {
			t.Errorf("%q confirms: %v", input, got)
		}
	}
}
