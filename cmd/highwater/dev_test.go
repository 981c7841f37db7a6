package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStateDirectoryFollowsTheEnvironment(t *testing.T) {
	t.Setenv(dirVariable, "")
	t.Setenv("HOME", "/home/x")
	for xdg, want := range map[string]string{
		"": "/home/x/.local/state/highwater/dev", "/s": "/s/highwater/dev", "relative": "/home/x/.local/state/highwater/dev",
	} {
		t.Setenv("XDG_STATE_HOME", xdg)
		if got := defaultDir(); got != want {
			t.Errorf("XDG_STATE_HOME=%q: %q, want %q", xdg, got, want)
		}
	}
	t.Setenv(dirVariable, "/else")
	if got := defaultDir(); got != "/else" {
		t.Errorf("%s is not used: %q", dirVariable, got)
	}
}

func TestCommandsThatNeedAClusterSaySo(t *testing.T) {
	dir := t.TempDir()
	for _, args := range [][]string{
		{"fault", "cut", "a", "b", "INTERNAL"}, {"fault", "list"}, {"env"}, {"bootstrap", "logs"}, {"pause", "logs-0"},
	} {
		cmd := rootCommand()
		cmd.SetArgs(append([]string{"dev", "--dir", dir}, args...))
		var out strings.Builder
		cmd.SetOut(&out)
		if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), dir) {
			t.Errorf("%v: %v, want an error that names %s", args, err, dir)
		}
	}
	cmd := rootCommand()
	cmd.SetArgs([]string{"dev", "down", "--purge", "--dir", dir})
	cmd.SetOut(&strings.Builder{})
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Errorf("down without a cluster: %v", err)
	}
	if _, err := os.Stat(dir); err != nil {
		t.Errorf("down --purge deleted a directory that was no cluster's: %v", err)
	}
	cmd = rootCommand()
	cmd.SetArgs([]string{"dev", "--dir", dir, "--bin-dir", filepath.Join(dir, "none")})
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "make build") {
		t.Errorf("without binaries: %v", err)
	}
}

func TestBootstrapDefaultsToTheNamespaceOfTheContext(t *testing.T) {
	unset := bootstrapCommand(new(string)).Flag("namespace").DefValue
	for _, c := range []struct{ context, flag, want string }{{"", unset, "default"}, {"a", unset, "a"}, {"a", "b", "b"}} {
		path := filepath.Join(t.TempDir(), "kubeconfig")
		config := `{current-context: dev, clusters: [{name: dev, cluster: {server: "https://dev.invalid"}}],
  contexts: [{name: dev, context: {cluster: dev, namespace: "` + c.context + `"}}]}`
		if err := os.WriteFile(path, []byte("---\n"+config), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, got, err := loadContext(path, c.flag); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
