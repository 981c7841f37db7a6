package loop

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

// A calendar that is set at will must not move what the cores go by.
func TestTheCalendarFollowsItsFileAndTheMonotonicClockDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "clock-offset")
		c := NewClock()
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			c.FollowFile(ctx, file, slog.New(slog.DiscardHandler))
		}()
		defer func() {
			cancel()
			<-ended
		}()
		set := func(text string, want time.Duration) {
			t.Helper()
			if err := os.WriteFile(file+".new", []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(file+".new", file); err != nil {
				t.Fatal(err)
			}
			nodetest.Eventually(t, fmt.Sprintf("the calendar to be %v ahead", want), func() bool {
				for _, ahead := range []time.Duration{time.Until(c.Wall()), time.Until(c.WallAt(c.Now())), time.Until(time.UnixMilli(c.WallMillis()))} {
					if off := ahead - want; off < -time.Minute || off > time.Minute {
						return false
					}
				}
				return true
			})
		}
		set("3h\n", 3*time.Hour)
		set("what?", 3*time.Hour) // it stays as it is
		set("-2h", -2*time.Hour)
		if now := time.Duration(c.Now()); now < 0 || now > time.Hour {
			t.Errorf("the cores' time is %v after some seconds", now)
		}
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "the calendar to be the machine's", func() bool { return c.ahead.Load() == 0 })
	})
}
