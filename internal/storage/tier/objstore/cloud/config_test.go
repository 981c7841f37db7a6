package cloud

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpenValidatesTheConfig(t *testing.T) {
	for _, c := range []struct {
		config Config
		want   string
	}{
		{Config{Provider: S3, Bucket: "b"}, ""},
		{Config{Provider: S3, Bucket: "b", Endpoint: "https://bucket.vpce-1.s3.eu-west-1.vpce.amazonaws.com"}, ""},
		{Config{Provider: S3, Bucket: "b", Endpoint: "http://store.invalid:9000", CredentialsDir: "/absent"}, ""},
		{Config{Provider: GCS, Bucket: "b", Endpoint: "https://storage-a.p.googleapis.com"}, ""},
		{Config{Provider: Azure, Bucket: "b", Account: "abc", Endpoint: "https://abc.blob.core.usgovcloudapi.net"}, ""},
		{Config{Provider: "s3", Bucket: "b"}, "unknown provider"},
		{Config{Provider: Directory}, "not specified"},
		{Config{Provider: S3, Bucket: "b/c"}, "invalid bucket"},
		{Config{Provider: S3, Bucket: "b--az1--x-s3"}, "directory buckets"},
		{Config{Provider: S3, Bucket: "b", Prefix: "a/../b"}, "invalid prefix"},
		{Config{Provider: S3, Bucket: "b", Region: "other.invalid/"}, "invalid region"},
		{Config{Provider: Azure, Bucket: "b"}, "invalid storage account"},
		{Config{Provider: Azure, Bucket: "b", Account: "other.invalid/"}, "invalid storage account"},
		{Config{Provider: S3, Bucket: "b", Endpoint: "store.invalid:9000"}, "invalid endpoint"},
		{Config{Provider: S3, Bucket: "b", Endpoint: "https://user:hidden@store.invalid"}, "invalid endpoint"},
		{Config{Provider: S3, Bucket: "b", Endpoint: "https://store.invalid?sig=hidden"}, "invalid endpoint"},
		{Config{Provider: S3, Bucket: "b", Endpoint: "https://store.invalid"}, "workload identity"},
		{Config{Provider: GCS, Bucket: "b", Endpoint: "http://storage.googleapis.com"}, "workload identity"},
		{Config{Provider: GCS, Bucket: "b", Endpoint: "https://storage.googleapis.com.invalid"}, "workload identity"},
		{Config{Provider: GCS, Bucket: "b", Endpoint: "https://store.invalid/.googleapis.com"}, "workload identity"},
		{Config{Provider: Azure, Bucket: "b", Account: "abc", Endpoint: "https://storage.googleapis.com"}, "workload identity"},
	} {
		_, err := Open(t.Context(), c.config)
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden")) {
			t.Errorf("Open(%+v) returned %v, want %q", c.config, err, c.want)
		}
	}
}

func TestDirectoryProviderWritesBelowThePrefix(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(t.Context(), Config{Provider: Directory, Bucket: dir, Prefix: "a/b"})
	must(t, err)
	must(t, s.Create(t.Context(), "key", []byte("data")))
	if data, err := os.ReadFile(filepath.Join(dir, "a", "b", "key")); string(data) != "data" {
		t.Errorf("the file has %q, %v", data, err)
	}
}
