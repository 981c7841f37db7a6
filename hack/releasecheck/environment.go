package main

import (
	"regexp"
	"slices"
	"strings"
)

var (
	makeVariable = regexp.MustCompile(`\$\((\w+)\)`)

	// Whole prefixes are removed, so that a new variable needs no entry. A node also reads each of its flags from HIGHWATER_FLAG.
	removedPrefixes = []string{"HIGHWATER_", "KAFKA_", "KUBEBUILDER_", "TEST_ASSET_", "RAPID_", "FUZZ"}
	removedNames    = []string{
		"MAKEFLAGS", "GNUMAKEFLAGS", "MAKEFILES", "MAKEOVERRIDES", "MAKELEVEL", "MFLAGS", // make's own command line
		"BASELINE", "COMPACTED", "DUMP", "KIND_CLUSTER", "NAMESPACE", "RELEASE", // the scripts in hack/
		"CGO_ENABLED", "GODEBUG", "GOEXPERIMENT", "GOGC", "GOMEMLIMIT", "GORACE", // Go
		"USE_EXISTING_CLUSTER", // envtest
	}
	// keptNames describe the machine: its speed, and where its tools and caches are.
	keptNames = []string{
		"HIGHWATER_TEST_SCALE", "HIGHWATER_KUBELET_CACHE", "HIGHWATER_KUBELET_STATE", "HIGHWATER_KUBELET_COREDNS", "HIGHWATER_KUBELET_OFFLINE",
	}
)

// environment removes the variables that could change what a suite tests or point it at the user's cluster, because the hash
// of a result does not cover them.
func environment(inherited []string, makefile string) []string {
	removed := slices.Clone(removedNames)
	for _, match := range makeVariable.FindAllStringSubmatch(makefile, -1) {
		removed = append(removed, match[1])
	}
	kept := slices.DeleteFunc(slices.Clone(inherited), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return !slices.Contains(keptNames, name) && (slices.Contains(removed, name) || hasPrefix(name, removedPrefixes))
	})
	return append(kept, "LANGUAGE=en") // classify reads make's messages
}

func hasPrefix(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
