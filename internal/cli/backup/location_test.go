package backup

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
)

const manifests = `
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: web}
spec: {tieredStorage: 1}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: logs}
spec:
  tieredStorage: {provider: S3, bucket: acme, prefix: prod/logs, endpoint: "http://127.0.0.1:1", pathStyle: true, backup: {keep: 7d}}
---
apiVersion: v1
kind: List
items:
  - apiVersion: replication.highwater.dev/v1alpha1
    kind: ReplicaSet
    metadata: {name: local}
    spec:
      tieredStorage: {provider: Directory, bucket: pvc, prefix: local}
`

// execute runs a command without a kubeconfig, with the manifests on stdin.
func execute(t *testing.T, line string) (string, error) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "missing"))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	var out strings.Builder
	cmd := Command(session.New("highwater", genericiooptions.IOStreams{In: strings.NewReader(manifests), Out: &out, ErrOut: &out}))
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(strings.Fields(line))
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestFlagsOverrideTheManifest(t *testing.T) {
	var l location
	cmd := &cobra.Command{}
	l.addFlags(cmd)
	if err := cmd.ParseFlags(strings.Fields("-f - --prefix copy --endpoint= --path-style=false")); err != nil {
		t.Fatal(err)
	}
	got, err := l.resolve("logs", strings.NewReader(manifests))
	if want := (cloud.Config{Provider: cloud.S3, Bucket: "acme", Prefix: "copy"}); err != nil || got != want {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}

func TestInvalidLocations(t *testing.T) {
	t.Setenv(cloud.AWSAccessKeyIDFile, "")
	empty := t.TempDir()
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"list -f -", session.ExitUsage, "2 ReplicaSets have a bucket (logs, local)"},
		{"list -f - web", session.ExitError, "stdin: no ReplicaSet web has spec.tieredStorage"},
		{"list -f - local", session.ExitUsage, "PVC pvc"},
		{"list -f - logs", session.ExitUsage, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
		{"list logs --prefix other", session.ExitUsage, "do not apply to the running ReplicaSet"},
		{"verify --provider S3 --bucket acme", session.ExitUsage, "incomplete"},
		{"verify --provider s4 --bucket acme --prefix a", session.ExitUsage, "unknown provider"},
		{"list -f - local --bucket " + empty, session.ExitError, "no backup under this prefix"},
		{"create --timeout 0s", session.ExitUsage, "not positive"},
	} {
		out, err := execute(t, c.line)
		expect(t, c.line+": "+out, err, c.code, c.want)
	}
}

func TestCredentialsComeFromTheEnvironmentAndLeaveNoFile(t *testing.T) {
	var signed atomic.Bool
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed.Store(strings.Contains(r.Header.Get("Authorization"), "Credential=test-key/"))
		w.WriteHeader(http.StatusForbidden)
	}))
	defer store.Close()
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	t.Setenv(cloud.AWSAccessKeyIDFile, "test-key")
	t.Setenv(cloud.AWSSecretAccessKeyFile, "test-secret")
	t.Setenv(cloud.AWSSessionTokenFile, "")
	out, err := execute(t, "list -f - logs --endpoint "+store.URL)
	expect(t, out, err, session.ExitError, "list the restore points")
	if left, _ := os.ReadDir(temp); !signed.Load() || len(left) > 0 {
		t.Errorf("signed with the key: %t; files left: %v", signed.Load(), left)
	}
}
