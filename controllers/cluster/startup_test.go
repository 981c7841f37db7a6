package cluster

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestStartupIsReadFromMetricsAndForgottenAtARestart(t *testing.T) {
	sample, err := parseStartup(strings.NewReader(`# TYPE highwater_log_recovery_bytes_remaining gauge
highwater_log_recovery_bytes_remaining 1.2884901888e+10
highwater_log_recovery_logs_remaining 28
highwater_metadata_log_end_epoch 3
highwater_metadata_log_end_offset 90
`))
	if want := (Startup{RemainingLogs: 28, RemainingBytes: 12 << 30, MetadataEndOffset: 90}); err != nil || *sample != want {
		t.Fatalf("got %+v, %v", sample, err)
	}
	book := NewFactBook()
	if !book.setStartup(1, sample) || book.setStartup(1, new(*sample)) || book.Metadata(1).Startup == nil {
		t.Error("a sample must be new exactly once")
	}
	if book.Began(1, ident.UUID{2}); book.Metadata(1).Startup != nil {
		t.Error("the sample has outlived its process")
	}
}
