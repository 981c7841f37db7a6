package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestANodeThatHangsDelaysTheNextByOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		try := func(ctx context.Context, address string) error {
			switch address {
			case "hangs":
				<-ctx.Done() // synctest fails if this is never canceled
				return ctx.Err()
			case "refuses":
				return errors.New("refused")
			case "spare":
				t.Error("tried another node after one had responded")
			}
			return nil
		}
		var got []string
		for address, err := range tryStaggered(t.Context(), []string{"hangs", "refuses", "responds", "spare"}, try) {
			if got = append(got, fmt.Sprint(address, " ", time.Since(start))); err == nil {
				break
			}
		}
		if want := []string{"refuses 1s", "responds 1s"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
