package main

import (
	"fmt"
	"slices"
	"strings"
)

// suite is one run of make that a release must pass.
type suite struct {
	Name string `json:"name"`
	Root bool   `json:"root"` // some of it is NOT RUN without root

	// args are make's. They default to the name.
	args []string
	// label is the label filter of the local end-to-end specs that the suite runs.
	label string
	// docs are prefixes of the paths of the docs that the suite reads. A change to any other page keeps its result.
	docs []string
}

var allDocs = []string{""}

// suites returns every suite, with the quick ones first.
func suites() []suite {
	runbooks := []string{"docs/runbooks.md", "docs/monitoring.md"}
	guides := []string{"docs/cli.md", "docs/install.md"}
	list := []suite{
		{Name: "lint"},
		{Name: "lint-workflows"},
		{Name: "generated-clean", docs: allDocs},
		{Name: "docs-check", docs: allDocs},
		{Name: "alerts-test"},
		{Name: "example-test"},
		{Name: "demo"},
		{Name: "test", args: []string{"test", "TEST_ARGS=-count=1"}, docs: runbooks},
		{Name: "upgrade-test"},
		{Name: "e2e-versions"},
		{Name: "isr-load"},
		{Name: "limits"},
		{Name: "dist-test"},
		{Name: "objstore-test"},

		{Name: "sim"},
		{Name: "sim-mutants"},
		{Name: "crash-log"},
		{Name: "crash-log-mutants"},
		{Name: "fuzz"},
		{Name: "test-long", args: []string{"test-long", "TEST_ARGS=-count=1"}},
		{Name: "test-jitter"},

		{Name: "kafka-decode"},
		{Name: "kafka-data"},
		{Name: "kafka-import"},
		{Name: "kafka-mirror"},
		{Name: "kafka-peer"},
		{Name: "kafka-diff", docs: []string{"docs/compatibility.md"}},
		{Name: "compat-clients", args: []string{"compat-clients", "COMPAT_ARGS=-write=false"}, docs: []string{"docs/migrating.md"}},

		{Name: "compat-kcat", label: "kcat"},
		{Name: "monitoring-test", label: "monitoring"},
		{Name: "verify-latency", label: "latency"},
		{Name: "e2e-idle", label: "idle"},
		{Name: "e2e-disk", label: "disk", Root: true},
		{Name: "e2e-snapshot", label: "snapshot"},
		{Name: "e2e-reassign", label: "reassign"},
		{Name: "e2e-voters", label: "voters"},
		{Name: "e2e-operations", label: "operations"},
		{Name: "e2e-security", label: "security", args: []string{"e2e", "LABEL=security"}, docs: guides},
		{Name: "helm-test", label: "chart", Root: true, docs: []string{"charts/"}},
	}
	return append(list,
		// The complements select every remaining spec, so a spec with a new label needs no entry.
		suite{Name: "e2e-other", args: []string{"e2e", "LABEL=" + otherLabels(list)}},
		suite{Name: "e2e-kubelet", Root: true},
		suite{Name: "e2e-kubelet-other", args: []string{"e2e", "BACKEND=kubelet", "LABEL=!(lifecycle || smoke || helm)"}, Root: true, docs: guides},

		suite{Name: "chaos-unsafe"},
		suite{Name: "chaos", Root: true},
		suite{Name: "soak-mutants"},
		suite{Name: "soak", Root: true},
	)
}

// otherLabels returns the filter for the local end-to-end specs that none of the suites runs.
func otherLabels(list []suite) string {
	var labels []string
	for _, s := range list {
		if s.label != "" {
			labels = append(labels, s.label)
		}
	}
	return "!(" + strings.Join(labels, " || ") + ")"
}

func (s suite) makeArgs() []string {
	if s.args == nil {
		return []string{s.Name}
	}
	return s.args
}

// choose returns the named suites in the order of the list, or all of them if there is no name.
func choose(list []suite, names []string) ([]suite, error) {
	if len(names) == 0 {
		return list, nil
	}
	for _, name := range names {
		if !slices.ContainsFunc(list, func(s suite) bool { return s.Name == name }) {
			return nil, fmt.Errorf("unknown suite %q; make release-status lists the suites", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(s suite) bool { return !slices.Contains(names, s.Name) }), nil
}
