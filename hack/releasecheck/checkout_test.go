package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Each fake suite that can complete appends its name to out/ran.
const fakeMakefile = `
good guide: ; @echo $@ >>out/ran
flaky: ; @echo $@ >>out/ran; test -e out/fixed
java: ; @echo $@ >>out/ran; echo 'NOT RUN: no Java'; exit 3
edits: ; @echo changed >>code.go
fuzzes: ; @touch input docs/notes.md; rm code.go; false
stubborn: ; @(trap '' TERM; exec tail -f /dev/null >out/held) & wait
hangs: ; @echo >out/started; tail -f /dev/null
build: ; @echo $@ >>out/ran
sends: ; @echo sent >out/pipe
receives: ; @cat out/pipe >>out/ran
full: ; @test -z '$(DURATION)$(KUBECONFIG)' && test "$$HIGHWATER_TEST_SCALE" = 3
`

type fake struct {
	checkout
	t *testing.T
}

func newFake(t *testing.T) fake {
	f := fake{checkout{root: t.TempDir(), timeout: time.Minute, grace: time.Second, out: io.Discard}, t}
	f.do("git init -q && mkdir docs out && echo /out/ >.gitignore && touch code.go README.md docs/guide.md && git add .")
	if err := os.WriteFile(filepath.Join(f.root, "Makefile"), []byte(fakeMakefile), 0o644); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f fake) do(script string) string {
	f.t.Helper()
	command := exec.Command("sh", "-ec", script)
	command.Dir = f.root
	out, err := command.CombinedOutput()
	if err != nil {
		f.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// expectRuns checks the suites and compares the names of those that ran.
func (f fake) expectRuns(list []suite, want ...string) {
	f.t.Helper()
	f.do(": >out/ran")
	if err := f.check(f.t.Context(), list); err != nil {
		f.t.Fatal(err)
	}
	if got := strings.Fields(f.do("cat out/ran")); !slices.Equal(got, want) {
		f.t.Errorf("ran %v, want %v", got, want)
	}
}

func (f fake) expectStatus(list []suite, want ...outcome) {
	f.t.Helper()
	rows, err := f.status(f.t.Context(), list)
	if err != nil || !slices.EqualFunc(rows, want, func(r row, o outcome) bool { return r.Outcome == o }) {
		f.t.Errorf("the status is %v, %v, want %v", rows, err, want)
	}
}

func TestCheckRerunsOnlyWhatHasNotPassed(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "flaky"}, {Name: "java"}, {Name: "good"}}
	f.expectStatus(list, pending, pending, pending)
	f.expectRuns(list, "flaky", "java", "good")
	f.expectStatus(list, failed, notRun, passed)
	f.do("touch out/fixed")
	f.expectRuns(list, "flaky", "java")
	f.expectStatus(list, passed, notRun, passed)
}

func TestAChangeInvalidatesTheSuitesThatReadTheFile(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "good"}, {Name: "guide", docs: []string{"docs/guide.md"}}}
	f.expectRuns(list, "good", "guide")
	f.do("echo text >README.md; touch docs/chart.svg code.go; git add .")
	f.expectRuns(list)
	f.do("echo text >docs/guide.md")
	f.expectRuns(list, "guide")
	for _, change := range []string{
		"echo text >code.go", "chmod +x code.go", "touch untracked.go", "mv untracked.go renamed.go", "rm code.go",
		"ln -s docs link", "mkdir -p a/testdata; touch a/testdata/input.md",
	} {
		t.Log(change)
		f.do(change)
		f.expectRuns(list, "good", "guide")
	}
}

func TestResultLastsWhileTheImportedPackagesDo(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "good", packages: []string{"suite"}}}
	importing := func(dir string) string { return "package p\nimport _ \"" + modulePrefix + dir + "\"\n" }
	f.write("suite/main.go", importing("log"))
	f.write("suite/main_test.go", importing("fixture"))
	f.write("log/log_linux.go", importing("vfs"))
	f.expectRuns(list, "good")

	f.write("log/log_test.go", importing("plugin"))
	f.write("plugin/status.go", importing("log"))
	f.write("plugin/testdata/status.golden", "")
	f.expectRuns(list)

	for _, input := range []string{"vfs/vfs.go", "fixture/f.go", "log/testdata/segment", "go.mod", "hack/fetch.sh"} {
		t.Log(input)
		f.write(input, "")
		f.expectRuns(list, "good")
	}
	f.write("vfs/vfs.go", importing("plugin"))
	f.expectRuns(list, "good")
	f.write("plugin/status.go", "")
	f.expectRuns(list, "good")
	list[0].args = []string{"good", "KILLS=3"}
	f.expectRuns(list, "good")
}

func TestLanesRunConcurrentlyAfterTheOtherSuites(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "sends", lane: e2eLane}, {Name: "receives", lane: peerLane}, {Name: "good"}}
	f.do("mkfifo out/pipe") // Each end blocks until the other one is open.
	f.expectRuns(list, "good", "build", "sent")
	f.expectStatus(list, passed, passed, passed)
}

func TestResultIsDiscardedIfTheSourcesChangeDuringTheRun(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "edits"}}
	if err := f.check(t.Context(), list); err == nil || !strings.Contains(err.Error(), "ran:\n  code.go\nIts result (passed) was discarded") {
		t.Errorf("got %v, want an error that names code.go", err)
	}
	f.expectStatus(list, pending)
	f.do(": >code.go")
	f.expectStatus(list, pending)
}

func TestFailureThatChangesTheSourcesIsRecorded(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "good"}, {Name: "fuzzes"}, {Name: "guide"}}
	if err := f.check(t.Context(), list); err == nil || !strings.Contains(err.Error(), "ran:\n  code.go\n  input\nIt FAILED") {
		t.Errorf("got %v, want the failure and the paths that the suite depends on", err)
	}
	f.do("rm input; touch code.go")
	f.expectStatus(list, passed, failed, pending)
}

func TestOnlyOneCheckUsesTheResults(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "good"}}
	lock, err := f.lock()
	if err != nil {
		t.Fatal(err)
	}
	if err := f.check(t.Context(), list); err == nil || !strings.Contains(err.Error(), "another release check") {
		t.Errorf("got %v, want an error about the other check", err)
	}
	f.expectStatus(list, pending)
	lock.Close()
	f.expectRuns(list, "good")
}

func TestErrorsOfListingTheSourcesNameTheirCause(t *testing.T) {
	t.Setenv("LC_ALL", "C")
	if _, err := readSources(t.Context(), filepath.Join(t.TempDir(), "missing")); err == nil || !strings.Contains(err.Error(), "fatal: cannot change to") {
		t.Errorf("got %v, want git's message", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := readSources(ctx, newFake(t).root); err == nil || !strings.HasPrefix(err.Error(), "interrupted") {
		t.Errorf("got %v, want an interruption", err)
	}
}

func TestProcessThatOutlivesMakeIsKilled(t *testing.T) {
	f := newFake(t)
	f.do("mkfifo out/held")
	ctx, cancel := context.WithCancel(t.Context())
	closed := make(chan error, 1)
	go func() {
		held, err := os.Open(filepath.Join(f.root, "out/held")) // blocks until the process ignores SIGTERM
		cancel()
		if err == nil {
			defer held.Close()
			_, err = io.ReadAll(held) // blocks until the process ends
		}
		closed <- err
	}()
	if err := f.check(ctx, []suite{{Name: "stubborn"}}); err == nil {
		t.Error("the check was not interrupted")
	}
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Error("the process is still running")
	}
}

func TestInterruptionKeepsEarlierResultsAndRecordsNone(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "good"}, {Name: "hangs"}}
	f.do("mkfifo out/started")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		_, _ = os.ReadFile(filepath.Join(f.root, "out/started")) // blocks until the suite runs
	}()
	if err := f.check(ctx, list); err == nil || !strings.Contains(err.Error(), "interrupted during hangs") {
		t.Errorf("got %v, want an interruption", err)
	}
	f.expectStatus(list, passed, pending)
}

func TestSuiteThatHangsFails(t *testing.T) {
	f, list := newFake(t), []suite{{Name: "hangs"}}
	f.timeout = time.Second
	f.expectRuns(list)
	f.expectStatus(list, failed)
}

func TestOnlyVariablesThatDescribeTheMachineAreInherited(t *testing.T) {
	kept := []string{"PATH=/bin", "XDG_CACHE_HOME=/cache", "HIGHWATER_KUBELET_CACHE=/cache", "HIGHWATER_TEST_SCALE=3"}
	removed := []string{
		"KAFKA_VERSION=3.9.0", "KUBEBUILDER_ASSETS=/old", "HIGHWATER_BIN=/old", "HIGHWATER_KUBELET_NODES=n1", "HIGHWATER_KUBELET_STAY=1",
		"HIGHWATER_SCRUB_INTERVAL=0", "RAPID_CHECKS=1", "FUZZTIME=1x", "GORACE=exitcode=0", "USE_EXISTING_CLUSTER=true",
	}
	if got, want := environment(slices.Concat(removed, kept), ""), append(kept, "LANGUAGE=en"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCallersVariablesDoNotChangeASuite(t *testing.T) {
	t.Setenv("MAKEFLAGS", "-- DURATION=1s")
	t.Setenv("KUBECONFIG", "production")
	t.Setenv("HIGHWATER_TEST_SCALE", "3")
	f, list := newFake(t), []suite{{Name: "full"}}
	f.expectRuns(list)
	f.expectStatus(list, passed)
}
