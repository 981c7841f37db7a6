package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// exempt lists the make targets that are not suites, by reason. Targets that start with bench measure speed and are exempt too.
var exempt = map[string][]string{
	"checks nothing": {
		"help", "help-all", "build", "dist", "image-push", "deploy", "deploy-kind", "apiserver",
		"generate", "manifests", "docs", "release-check", "release-status",
	},
	"part of test":         {"test-unit", "envtest"},
	"part of e2e-versions": {"crd-check"},
	"only runs suites":     {"compat"},
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// recipes returns the recipe of each target of the Makefile, followed by the scripts that it calls.
func recipes(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, rule := range regexp.MustCompile(`(?m)^([a-z][\w-]*):.*\n((?:\t.*\n)*)`).FindAllStringSubmatch(read(t, "Makefile"), -1) {
		found[rule[1]] += rule[2]
		for _, script := range regexp.MustCompile(`hack/[\w/-]+\.sh`).FindAllString(rule[2], -1) {
			found[rule[1]] += read(t, script)
		}
	}
	return found
}

func TestEveryTargetIsASuiteOrExempt(t *testing.T) {
	targets, known := recipes(t), map[string]bool{}
	for _, s := range suites() {
		known[s.makeArgs()[0]] = true
	}
	for reason, names := range exempt {
		for _, name := range names {
			if known[name] {
				t.Errorf("%s is a suite, but exempt as %q", name, reason)
			}
			known[name] = true
		}
	}
	for target := range targets {
		if !known[target] && !strings.HasPrefix(target, "bench") {
			t.Errorf("make release-check does not run make %s: add it to suites, or to exempt with a reason", target)
		}
	}
	for name := range known {
		if _, ok := targets[name]; !ok {
			t.Errorf("the Makefile has no target %s", name)
		}
	}
}

func TestSuitesHaveDistinctNamesAndExistingInputs(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range suites() {
		if seen[s.Name] {
			t.Errorf("2 suites share the name %s, and so their result", s.Name)
		}
		seen[s.Name] = true
		for _, path := range slices.Concat(s.docs, s.packages) {
			if _, err := os.Stat(filepath.Join("../..", path)); err != nil {
				t.Errorf("%s: %v", s.Name, err)
			}
		}
	}
}

func TestSuitesListThePackagesThatTheyRun(t *testing.T) {
	targets := recipes(t)
	sources, err := readSources(t.Context(), "../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range suites() {
		if s.packages == nil {
			continue
		}
		for _, dir := range regexp.MustCompile(` \./([\w/]+)`).FindAllStringSubmatch(targets[s.makeArgs()[0]], -1) {
			if !slices.Contains(s.packages, dir[1]) {
				t.Errorf("%s runs %s; add it to the suite's packages", s.Name, dir[1])
			}
		}
		if s.usedPackages(sources)["internal/localkube"] {
			t.Errorf("%s can start the local cluster, which runs every binary; remove the suite's packages", s.Name)
		}
	}
}

func TestFullCheckReplacesTheShortSuites(t *testing.T) {
	list := []suite{{Name: "a"}, {Name: "b-short", length: short}, {Name: "b", length: long}}
	for full, want := range map[bool]string{false: "b-short", true: "b"} {
		if got := ofLength(list, full); len(got) != 2 || got[0].Name != "a" || got[1].Name != want {
			t.Errorf("with full %t, got %v, want a and %s", full, got, want)
		}
	}
}

// The suites that run the remaining specs exclude these labels, so a wrong one would leave specs out.
func TestSuitesRunTheLabelsThatTheOthersExclude(t *testing.T) {
	targets := recipes(t)
	for _, s := range suites() {
		if s.label != "" && !slices.Contains(s.makeArgs(), "LABEL="+s.label) && !strings.Contains(targets[s.Name], "-label "+s.label+" ") {
			t.Errorf("%s does not select the label %s", s.Name, s.label)
		}
	}
	if !strings.Contains(targets["helm-test"], "-label release ") {
		t.Error("helm-test does not select the label release: update e2e-kubelet-other")
	}
	if got := otherLabels([]suite{{label: "a"}, {}, {label: "b"}}); got != "!(smoke || a || b)" {
		t.Errorf("the filter for the remaining specs is %s", got)
	}
}

func TestNightlyWorkflowUsesTheList(t *testing.T) {
	workflow := read(t, ".github/workflows/nightly.yml")
	for _, want := range []string{"go run ./hack/releasecheck -full list", `make release-check SUITES="$SUITE"`} {
		if !strings.Contains(workflow, want) {
			t.Errorf("nightly.yml does not run %s", want)
		}
	}
}

func TestChooseKeepsTheOrderAndRejectsUnknownNames(t *testing.T) {
	list := []suite{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	if got, err := choose(list, []string{"c", "a"}); err != nil || len(got) != 2 || got[0].Name != "a" || got[1].Name != "c" {
		t.Errorf("got %v, %v, want a and c", got, err)
	}
	if got, err := choose(list, nil); err != nil || len(got) != 3 {
		t.Errorf("got %v, %v, want all", got, err)
	}
	if _, err := choose(list, []string{"a", "d"}); err == nil || !strings.Contains(err.Error(), `"d"`) {
		t.Errorf("got %v, want an error about d", err)
	}
}
