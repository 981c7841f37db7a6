package main

import (
	"slices"
	"testing"
)

func TestComplaints(t *testing.T) {
	const (
		flush   = "12:00:00 WARN org.apache.kafka.common.utils.Utils: Failed to flush file t-0/120.timeindex\n"
		missing = "java.nio.file.NoSuchFileException: t-0/120.timeindex"
		trace   = "\n\tat org.apache.kafka.storage.internals.log.LocalLog.maybeHandleIOException(LocalLog.java:821)\n"
		corrupt = "12:00:01 WARN Found a corrupted index file"
		noIndex = "12:00:02 ERROR Could not find offset index file"
	)
	for name, c := range map[string]struct {
		log     string
		crashed bool
		want    []string
	}{
		"flush of a cleaned segment":     {log: flush + missing + trace},
		"corruption after such a flush":  {log: flush + missing + trace + corrupt, want: []string{corrupt}},
		"missing file outside a flush":   {log: missing, want: []string{missing}},
		"missing index after a crash":    {log: noIndex, crashed: true},
		"missing index after a shutdown": {log: noIndex, want: []string{noIndex}},
	} {
		if got := complaints(c.log, c.crashed); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
