// Package backup has the commands that list, verify, create and erase restore points. The first 2 work without the
// operator, and also without a cluster. Another lists the deleted topics that can be restored without a backup.
package backup

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the backup command.
func Command(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "List, verify, create and erase restore points, and list deleted topics",
		Long: `Work with the restore points of a backup, and with the deleted topics that the brokers keep. To restore one, set
spec.restore in a new Topic, or spec.tieredStorage.restore in a new ReplicaSet.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(listCommand(s), deletedCommand(s), verifyCommand(s), createCommand(s), eraseCommand(s))
	return cmd
}

const latest = "latest"

// moment is the value of a flag that takes a time. Time is zero if it is unset or latest.
type moment struct {
	time.Time
	set bool
}

// Set implements pflag.Value.
func (m *moment) Set(value string) (err error) {
	if *m = (moment{set: true}); value == latest {
		return nil
	}
	if m.Time, err = time.Parse(time.RFC3339, value); err != nil || m.Unix() <= 0 {
		return errors.New("use a time with its zone, such as 2026-01-31T12:00:00Z, or latest")
	}
	return nil
}

// String implements pflag.Value.
func (m *moment) String() string { return stamp(m.Time) }

// Type implements pflag.Value.
func (*moment) Type() string { return "time" }

// timeOf returns the zero time for 0.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC().Truncate(time.Second)
}

// stamp formats a time as restore.at takes it, and the zero time as "".
func stamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
