package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// newScripts returns a checkout with the project's Makefile and release scripts, in which go does nothing.
func newScripts(t *testing.T) fake {
	f := newFake(t)
	for _, path := range []string{"Makefile", "hack/baseline.sh", "hack/kube-versions.sh", "hack/upgrade-test.sh"} {
		f.write(path, read(t, path))
	}
	f.stub("out/path/go", "")
	f.do("git add . && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm test")
	return f
}

func (f fake) write(path, content string) {
	f.t.Helper()
	f.do("mkdir -p " + filepath.Dir(path))
	if err := os.WriteFile(filepath.Join(f.root, path), []byte(content), 0o755); err != nil {
		f.t.Fatal(err)
	}
}

func (f fake) stub(path, script string) {
	f.t.Helper()
	f.write(path, "#!/bin/sh\n"+script+"\n")
}

// expectExit runs a script with the stubs in out/path, and compares its exit code and a part of its output.
func (f fake) expectExit(script string, code int, output string) {
	f.t.Helper()
	command := exec.Command("bash", "-c", "PATH=$PWD/out/path:$PATH; "+script)
	command.Dir, command.Env = f.root, environment(os.Environ(), "")
	out, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != code || !strings.Contains(string(out), output) {
		f.t.Errorf("%s: %v, want exit code %d and %q in:\n%s", script, err, code, output, out)
	}
}

func TestGeneratedCleanSeesUntrackedAndStagedFiles(t *testing.T) {
	const check = "make -o generate -o manifests -o docs generated-clean"
	f := newScripts(t)
	f.expectExit(check, 0, "")
	f.write("config/new.yaml", "")
	f.expectExit(check, 2, "?? config/new.yaml")
	f.expectExit("git add . && "+check, 2, "A  config/new.yaml")
}

func TestKubeVersionsTellsNotRunFromFailed(t *testing.T) {
	const unavailable = "found no Kubernetes"
	if !strings.Contains(read(t, "internal/localkube/assets/older.go"), `"`+unavailable) {
		t.Errorf("older.go no longer reports %q, which kube-versions.sh looks for", unavailable)
	}
	f := newScripts(t)
	f.stub("out/path/make", "")
	f.stub("out/kube-apiserver", "echo v1")
	f.stub("bin/highwater", `case $4 in
		absent) echo 'highwater: `+unavailable+` 1.31' >&2; exit 1 ;;
		typo) echo 'highwater: not a supported Kubernetes release' >&2; exit 1 ;;
		*) echo out ;;
	esac`)
	f.expectExit("hack/kube-versions.sh api newest", 0, "ok: v1")
	f.expectExit("hack/kube-versions.sh api absent newest", 3, "NOT RUN: no API server")
	f.expectExit("hack/kube-versions.sh api typo absent", 1, "not a supported")
	f.stub("hack/e2e.sh", "exit 3")
	f.expectExit("hack/kube-versions.sh smoke newest", 3, "NOT RUN: v1")
	f.stub("hack/e2e.sh", "exit 1")
	f.expectExit("hack/kube-versions.sh smoke newest absent", 1, "FAILED: v1")
}

func TestUpgradeTestTellsNotRunFromFailed(t *testing.T) {
	f := newScripts(t)
	f.do(`printf '0.1.0 %s\n0.2.0 %s\n' $(git rev-parse HEAD HEAD) >hack/releases.txt`)
	f.stub("out/path/go", `[ "$1" != -C ] || touch "$7"`) // the output of build_baseline
	f.stub("bin/proofs/upgrade", "exit 3")
	f.expectExit("hack/upgrade-test.sh", 3, "NOT RUN: 0.2.0")
	f.stub("bin/proofs/upgrade", `case "$*" in *-rolling*) exit 3 ;; *) exit 1 ;; esac`)
	f.expectExit("hack/upgrade-test.sh", 1, "FAILED: 0.1.0, stop and start")
}

func TestMalformedReleaseIsRejected(t *testing.T) {
	const list = `source hack/baseline.sh; echo "<${releases[*]}>"`
	f, commit := newScripts(t), strings.Repeat("a", 40)
	f.write("hack/releases.txt", read(t, "hack/releases.txt"))
	f.expectExit(list, 0, "<0.1.0 0.2.0")
	f.write("hack/releases.txt", "# comment\n\n0.1.0 "+commit)
	f.expectExit(list, 0, "<0.1.0>")
	for _, line := range []string{"v0.3.0 " + commit, "0.3.0", "0.3.0 main", "0.3.0 " + commit + " more"} {
		f.write("hack/releases.txt", "0.1.0 "+commit+"\n"+line+"\n")
		f.expectExit(list, 2, line)
	}
}
