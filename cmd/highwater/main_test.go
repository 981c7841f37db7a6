package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func writeKubeconfig(t *testing.T, server string) string {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	config := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"clusters": [{"name": "c", "cluster": {"server": %q}}], "contexts": [{"name": "c", "context": {"cluster": "c"}}]}`, server)
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestExitCodesAndMessages(t *testing.T) {
	withoutHighwater := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api" && r.URL.Path != "/apis" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	defer withoutHighwater.Close()
	t.Setenv("KUBECONFIG", writeKubeconfig(t, withoutHighwater.URL))
	for _, c := range []struct {
		command string
		code    int
		output  string
	}{
		{"highwater status --help", session.ExitOK, "  highwater status [REPLICASET]"},
		{"/bin/kubectl-highwater status --help", session.ExitOK, "  kubectl highwater status [REPLICASET]"},
		{"kubectl_complete-highwater aud", session.ExitOK, "audit\t"},
		{"kubectl_complete-highwater status -o y", session.ExitOK, "yaml\n"},
		{"kubectl_complete-highwater status --context c", session.ExitOK, "c\n:4\n"},
		{"highwater options", session.ExitOK, "--as-group"},
		{"kubectl-highwater stats", session.ExitUsage, "See 'kubectl highwater --help'."},
		{"highwater partition", session.ExitUsage, "See 'highwater partition --help'."},
		{"highwater partition a b", session.ExitUsage, "name one partition"},
		{"highwater plan a --lose 1 -r b", session.ExitUsage, "conflicts"},
		{"highwater plan -f a.yaml b.yaml", session.ExitUsage, "its own -f"},
		{"highwater groups reset billing", session.ExitUsage, "--to, --to-offset or --shift-by"},
		{"highwater groups reset billing --to end -o json", session.ExitUsage, "add --yes or --dry-run"},
		{"highwater groups delete", session.ExitUsage, "highwater groups -- delete"},
		{"highwater groups -- delete", session.ExitError, "install or upgrade the Highwater CRDs"},
		{"highwater queues delete workers --topic jobs:0", session.ExitUsage, "--to-offset jobs:0=none"},
		{"highwater queues redrive workers --to-topic=", session.ExitUsage, "--to-topic"},
		{"highwater status -o wide", session.ExitUsage, "use json or yaml"},
		{"highwater status --timeout 0s", session.ExitUsage, "--timeout=0s is not positive"},
		{"highwater status --interval 1ms", session.ExitUsage, "too short"},
		{"highwater audit --settle 0s", session.ExitUsage, "too short"},
		{"highwater status a -r b", session.ExitUsage, "conflicts"},
		{"highwater status --\x1b[2J", session.ExitUsage, `--\x1b[2J`},
		{"highwater -n kafka --context other status", session.ExitError, `"other" does not exist`},
		{"highwater status", session.ExitError, "install or upgrade the Highwater CRDs"},
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields(c.command), genericiooptions.IOStreams{Out: &out, ErrOut: &out})
		if code != c.code || !strings.Contains(out.String(), c.output) {
			t.Errorf("%q exited with %d, want %d and %q in:\n%s", c.command, code, c.code, c.output, &out)
		}
	}
}

// kind and SSH tunnels also serve the API on loopback.
func TestLoopbackAPIServerAloneDoesNotMakeAClusterLocal(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("findLocal consulted the API server") }))
	defer server.Close()
	t.Setenv(dirVariable, t.TempDir())
	if local := findLocal(t.Context(), writeKubeconfig(t, server.URL), server.URL); local != nil {
		t.Errorf("found %v without a control socket", local)
	}
}
