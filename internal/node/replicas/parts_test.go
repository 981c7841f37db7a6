package replicas_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// replicaPartHolders lists, for each part of package replicas, the types that may have it in a field. The Manager may
// hold any. The package's comment describes the parts.
var replicaPartHolders = map[string][]string{
	"Manager":               {},
	"applier":               {},
	"fullDisk":              {},
	"trafficMeter":          {},
	"services":              {"Replica"},
	"openings":              {"applier"},
	"copying":               {"applier"},
	"Cleaner":               {"applier"},
	"logOpener":             {"openings"},
	"producerExpirer":       {"logOpener"},
	"keptEpoch":             {"applier", "logOpener"},
	"Remover":               {"applier", "logOpener"},
	"Fetchers":              {"services"},
	"timers":                {"services"},
	"alterPartitionManager": {"services"},
	"scrubber":              {"services"},
	"repairer":              {"services"},
	"flusher":               {"services"},
	"maintenance":           {"services"},
	"checkpointer":          {"services"},
	"assigner":              {"services", "partitionCollector"},
	"slowLeader":            {"services", "applier", "flusher"},
	"tiers":                 {"bucketRecords", "services", "applier", "maintenance", "repairer"},
	"topicSettings":         {"services", "applier", "maintenance", "logOpener", "repairer"},
}

func TestPartsOfReplicasHoldOnlyWhatTheyNeed(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	check := func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			holder := node.Name.Name
			found[holder] = true
			for part, holders := range replicaPartHolders {
				holds := mentionsIdentifier(node.Type, part)
				found[part] = found[part] || holds
				if holds && holder != "Manager" && !slices.Contains(holders, holder) {
					t.Errorf("%s must not hold %s", holder, part)
				}
			}
		case *ast.FuncDecl:
			if mentionsIdentifier(node.Type.Params, "Manager") {
				t.Errorf("%s takes the Manager; pass the parts that it needs", node.Name)
			}
			if node.Recv != nil && mentionsIdentifier(node.Body, "services") &&
				!mentionsIdentifier(node.Recv, "Replica", "followerReplica", "compactedReplica") {
				t.Errorf("%s uses a replica's services; give its receiver the part that it needs", node.Name)
			}
		}
		return true
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, check)
	}
	for part := range replicaPartHolders {
		if !found[part] {
			t.Errorf("%s does not exist: remove it from replicaPartHolders", part)
		}
	}
}

func mentionsIdentifier(within ast.Node, names ...string) bool {
	for node := range ast.Preorder(within) {
		if id, ok := node.(*ast.Ident); ok && slices.Contains(names, id.Name) {
			return true
		}
	}
	return false
}
