package monitoring

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"
)

var repository = os.DirFS("../..")

func read(t *testing.T, name string) []byte {
	t.Helper()
	content, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	names, err := fs.Glob(repository, pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("nothing matches %s (%v)", pattern, err)
	}
	return names
}

func TestChartHasCurrentCopiesOfAlertsAndDashboards(t *testing.T) {
	const files = "charts/highwater/files"
	var want []string
	for _, source := range append(glob(t, "config/grafana/*"), "config/prometheus/rules.yaml") {
		copied := path.Join(files, path.Base(path.Dir(source)), path.Base(source))
		want = append(want, copied)
		if content, _ := fs.ReadFile(repository, copied); !bytes.Equal(content, read(t, source)) {
			t.Errorf("%s differs from %s: run make manifests", copied, source)
		}
	}
	for _, copied := range append(glob(t, files+"/grafana/*"), glob(t, files+"/prometheus/*")...) {
		if !slices.Contains(want, copied) {
			t.Errorf("%s has no source in config: run make manifests", copied)
		}
	}
}
