package logdir

import (
	"maps"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

func TestMetadataVolumeReportsItsSpace(t *testing.T) {
	mem := vfs.NewMem()
	if err := mem.MkdirAll("/meta", 0o755); err != nil {
		t.Fatal(err)
	}
	mem.SetCapacity("/meta", 10<<20)
	if err := vfs.WriteFile(mem, "/meta/log", make([]byte, 1<<20), true); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(NewMetadataCollector(New(mem, "/meta", 0)))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		got[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
	}
	want := map[string]float64{"highwater_metadata_dir_free_bytes": 9 << 20, "highwater_metadata_dir_total_bytes": 10 << 20}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
