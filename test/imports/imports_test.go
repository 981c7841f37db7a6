// Package imports holds the architecture as a test: which package may know which.
package imports

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/highwater-io/highwater/"

type listedPackage struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

const root = "../.."

// readSourceDirectories makes the cached result of a test depend on the source tree. Go's test cache does not see what
// a subprocess reads, but it records the name, size and modification time of each entry of a directory that the test reads.
func readSourceDirectories(t *testing.T) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // Other tests remove their output concurrently.
			return nil
		case err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T) []listedPackage {
	t.Helper()
	readSourceDirectories(t)
	command := exec.Command("go", "list", "-deps=false", "-json=ImportPath,Imports,Deps", "./...")
	command.Dir = root
	out, err := command.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("go list: %v\n%s", err, exit.Stderr)
		}
		t.Fatalf("go list: %v", err)
	}
	var packages []listedPackage
	for decoder := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listedPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatalf("go list output: %v", err)
		}
		packages = append(packages, p)
	}
}

// mayKnow lists, for each package, which others of this module it may import. A package below one that is listed
// inherits its line. Every package needs a line.
var mayKnow = map[string][]string{
	"pkg/ident":                          {},
	"pkg/vfs":                            {"pkg/ident"},
	"internal/compression":               {"internal/membudget", "pkg/buffer"},
	"internal/flushjournal":              {"pkg/vfs"},
	"pkg/batch":                          {"internal/compression", "pkg/ident"},
	"pkg/epoch":                          {"pkg/ident"},
	"pkg/nodefact":                       {"pkg/ident"},
	"pkg/topicconfig":                    {"pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/buffer":                         {},
	"pkg/wire":                           {"pkg/ident", "pkg/buffer", "internal/admission", "internal/membudget", "internal/kafka/apitable", "internal/kafka/requestcost", "internal/mtls/tlsaccept"},
	"pkg/metadata":                       {"pkg/ident", "pkg/batch"},
	"pkg/log":                            {"internal/compression", "internal/membudget", "pkg/ident", "pkg/vfs", "pkg/batch", "pkg/epoch"},
	"pkg/quorum/raft":                    {"pkg/ident", "pkg/epoch", "pkg/batch", "pkg/quorum/raft"},
	"pkg/placement":                      {"internal/assignment/placer", "pkg/ident"},
	"internal/assignment/placer":         {"internal/assignment/failover", "pkg/ident", "pkg/metadata"},
	"internal/assignment/failover":       {},
	"internal/assignment/traffic":        {"internal/assignment/rebalance", "internal/nodeapi", "pkg/ident", "pkg/metadata"},
	"pkg/quorum/controller":              {"internal/kafka/tenantlimit", "internal/kafka/deletedtopic", "internal/kafka/retainmark", "internal/share", "internal/kafka/backupmark", "internal/kafka/terms", "internal/kafka/restoremark", "internal/kafka/mirrorlink", "internal/kafka/coordinatortopic", "internal/assignment/failover", "internal/assignment/placer", "internal/kafka/producerid", "internal/kafka/logposition", "internal/kafka/acl", "pkg/ident", "pkg/metadata", "pkg/placement", "pkg/topicconfig", "pkg/quorum/controller", "internal/kafka/brokerconfig", "internal/kafka/topicname", "internal/kafka/clientquota", "internal/kafka/scramcred"},
	"pkg/quorum/observer":                {"pkg/ident", "pkg/batch", "pkg/metadata", "pkg/wire"},
	"internal/share":                     {"pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/group":                          {"internal/kafka/deletedtopic", "internal/kafka/restoremark", "internal/share", "internal/kafka/topicregex", "internal/kafka/coordinatortopic", "internal/kafka/journal", "internal/membudget/ledger", "pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/group/internal/budget":          {"internal/membudget/ledger"},
	"internal/membudget/ledger":          {},
	"internal/kafka/journal":             {"pkg/batch", "pkg/ident"},
	"internal/txn":                       {"internal/kafka/coordinatortopic", "internal/kafka/journal", "pkg/batch", "pkg/ident"},
	"pkg/replication":                    {"pkg/ident", "pkg/epoch"},
	"pkg/node/exec":                      {"internal/kafka/backupmark", "internal/tier/layout", "internal/tier/tierlog", "internal/kafka/mirrorlink", "internal/mirror", "internal/kafka/logposition", "internal/compression", "pkg/ident", "pkg/vfs", "pkg/batch", "pkg/epoch", "pkg/log", "pkg/metadata", "pkg/quorum/raft", "pkg/quorum/controller", "pkg/replication"},
	"pkg/sim":                            {"internal/share", "internal/kafka/fetchstream", "internal/kafka/backupmark", "internal/tier", "internal/kafka/mirrorlink", "internal/mirror", "internal/nodeapi", "internal/txn", "internal/kafka/coordinatortopic", "internal/kafka/journal", "internal/kafka/logposition", "pkg/ident", "pkg/vfs", "pkg/batch", "pkg/epoch", "pkg/log", "pkg/metadata", "pkg/quorum/raft", "pkg/quorum/controller", "pkg/replication", "pkg/node/exec", "pkg/topicconfig", "pkg/group", "pkg/sim"},
	"pkg/node":                           {"internal/kafka/tenantlimit", "internal/kafka/deletedtopic", "internal/kafka/retainmark", "internal/autoflush", "internal/share", "internal/kafka/fetchstream", "internal/kafka/backupmark", "internal/kafka/terms", "internal/flushjournal", "internal/kafka/restoremark", "internal/tier", "internal/kafka/mirrorlink", "internal/mirror", "internal/txn", "internal/kafka/topicregex", "internal/kafka/coordinatortopic", "internal/kafka/producerid", "internal/kafka/logposition", "internal/kafka/acl", "pkg/", "internal/nodeapi", "internal/compression", "internal/admission", "internal/kafka/brokerconfig", "internal/buildinfo", "internal/kafka/journal", "internal/kafka/topicname", "internal/membudget", "internal/kafka/requestcost", "internal/identity", "internal/kafka/login", "internal/mtls", "internal/kafka/clientquota", "internal/kafka/scramcred", "internal/mtls/tlsaccept"},
	"pkg/node/internal/nodetest":         {"pkg/", "internal/testkit/wait", "internal/testkit/testscale", "internal/identity", "internal/mtls"},
	"internal/kafka/fetchstream":         {"pkg/batch", "pkg/ident", "pkg/replication"},
	"internal/kafka/restoremark":         {"pkg/ident", "pkg/metadata"},
	"internal/kafka/terms":               {"pkg/ident", "pkg/metadata"},
	"internal/tier/lineage":              {"internal/kafka/terms", "internal/nodeapi", "internal/tier", "pkg/epoch", "pkg/ident", "pkg/log", "pkg/metadata", "pkg/vfs"},
	"internal/tier/suspect":              {"internal/tier/layout", "internal/tier/objstore", "pkg/ident"},
	"internal/tier/numbered":             {"internal/tier/layout", "internal/tier/objstore"},
	"internal/tier/points":               {"internal/kafka/backupmark", "internal/kafka/coordinatortopic", "internal/kafka/restoremark", "internal/nodeapi", "internal/tier", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/kafka/deletedtopic":        {"internal/kafka/backupmark", "pkg/ident", "pkg/metadata"},
	"internal/kafka/tenantlimit":         {"internal/kafka/backupmark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/kafka/retainmark":          {"pkg/ident", "pkg/metadata"},
	"internal/kafka/backupmark":          {"pkg/ident", "pkg/metadata"},
	"internal/tier/tierlog":              {"pkg/epoch", "pkg/ident", "pkg/log", "pkg/vfs"},
	"internal/tier/layout":               {"pkg/batch", "pkg/epoch", "pkg/ident", "pkg/log"},
	"internal/tier/archive":              {"internal/tier/numbered", "internal/compression", "internal/nodeapi", "internal/tier/layout", "internal/tier/objstore", "internal/tier/tierlog", "pkg/batch", "pkg/epoch", "pkg/ident", "pkg/log", "pkg/node/exec"},
	"internal/tier/objstore":             {"internal/secretdata"},
	"internal/tier/objstore/storeserver": {"internal/procs", "internal/testkit", "internal/tier/objstore"},
	"internal/tier/metabackup":           {"internal/tier/objstore", "pkg/batch", "pkg/ident", "pkg/metadata"},
	"internal/kafka/producerid":          {},
	"internal/kafka/mirrorlink":          {"pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/mirror":                    {"internal/compression", "internal/kafka/mirrorlink", "internal/nodeapi", "pkg/batch", "pkg/ident"},
	"internal/operator/mirrorplan":       {"api", "internal/kafka/restoremark", "internal/kafka/coordinatortopic", "internal/kafka/mirrorlink", "internal/nodeapi", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/membudget":                 {},
	"internal/admission":                 {"internal/membudget"},
	"internal/kafka/requestcost":         {"internal/kafka/apitable"},
	"internal/kafka/apitable":            {},
	"internal/nodeapi/nodefile":          {"pkg/ident"},
	"internal/autoflush":                 {"pkg/ident", "pkg/metadata"},
	"internal/nodeapi":                   {"internal/kafka/mirrorlink", "internal/kafka/logposition", "internal/identity", "internal/mtls", "pkg/epoch", "pkg/ident"},
	"api":                                {},
	"internal/operator/gate":             {"internal/kafka/restoremark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/operator/roll":             {"internal/operator/gate", "pkg/ident"},
	"internal/kafka/acl":                 {"internal/kafka/topicname", "internal/identity", "pkg/metadata"},
	"internal/mtls":                      {"internal/identity", "pkg/ident"},
	"internal/mtls/tlsaccept":            {},
	"internal/identity":                  {"pkg/ident"},
	"internal/kafka/login":               {"pkg/metadata"},
	"internal/kafka/logposition":         {"pkg/ident", "pkg/epoch", "pkg/metadata"},
	"internal/kafka/clientquota":         {"pkg/metadata"},
	"internal/kafka/scramcred":           {"pkg/metadata"},
	"internal/assignment/rebalance":      {"internal/assignment/failover", "pkg/ident"},
	"internal/pki":                       {"internal/identity", "internal/mtls", "internal/secretdata"},
	"controllers":                        {"internal/kafka/tenantlimit", "internal/operator/omission", "internal/kafka/deletedtopic", "internal/kafka/retainmark", "internal/autoflush", "internal/assignment/traffic", "internal/share", "internal/kafka/backupmark", "internal/kafka/terms", "internal/kafka/restoremark", "internal/kafka/mirrorlink", "internal/operator/mirrorplan", "internal/operator/tenancy", "internal/operator/salvage", "internal/operator/childcache", "internal/operator/clusterconfig", "internal/printable", "internal/kafka/coordinatortopic", "internal/operator/apiview", "internal/assignment/placer", "internal/kafka/logposition", "internal/nodeapi", "internal/pki", "internal/kafka/acl", "api", "controllers", "internal/kafka/brokerconfig", "internal/kafka/topicname", "internal/operator/gate", "internal/assignment/rebalance", "internal/operator/roll", "internal/identity", "internal/kafka/login", "internal/mtls", "pkg/ident", "pkg/metadata", "pkg/nodefact", "pkg/placement", "pkg/quorum/observer", "pkg/topicconfig", "pkg/wire", "internal/kafka/clientquota", "internal/kafka/scramcred", "internal/secretdata"},
	"internal/localkube":                 {"internal/localkube", "internal/procs", "internal/buildinfo", "hack/kube", "config"},
	"config":                             {},
	"internal/kafka/brokerconfig":        {"internal/share", "internal/kafka/topicname", "internal/kafka/coordinatortopic", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/buildinfo":                 {},
	"internal/procs":                     {},
	"internal/printable":                 {},
	"internal/secretdata":                {},
	"internal/kafka/topicname":           {"internal/kafka/coordinatortopic"},
	"internal/kafka/coordinatortopic":    {"pkg/metadata", "pkg/topicconfig"},
	"internal/kafka/topicregex":          {},
	"internal/operator/clusterconfig":    {"api", "internal/nodeapi/nodefile", "internal/kafka/brokerconfig", "internal/kafka/coordinatortopic", "pkg/topicconfig"},
	"internal/operator/apiview":          {"api", "internal/kafka/restoremark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/operator/charthook":        {"internal/operator/omission", "api", "controllers/specs", "internal/cli/clientconfig", "internal/mtls"},
	"internal/operator/childcache":       {"api", "controllers/specs"},
	"internal/operator/salvage":          {"api"},
	"internal/operator/loss":             {"api", "controllers/specs", "internal/kafka/brokerconfig", "internal/operator/clusterconfig", "pkg/topicconfig"},
	"internal/operator/omission":         {"api", "controllers/specs", "internal/kafka/brokerconfig", "internal/operator/clusterconfig", "internal/operator/loss", "pkg/topicconfig"},
	"internal/operator/statusmetric":     {"api"},
	"internal/operator/tenancy":          {"internal/kafka/tenantlimit", "api", "pkg/metadata", "pkg/topicconfig"},
	"internal/operator/teardown":         {"api", "controllers/specs"},
	"internal/cli/forecast":              {"internal/kafka/login", "internal/operator/loss", "internal/operator/omission", "internal/assignment/traffic", "internal/share", "internal/kafka/mirrorlink", "internal/operator/mirrorplan", "internal/operator/tenancy", "internal/operator/apiview", "internal/operator/clusterconfig", "internal/kafka/brokerconfig", "api", "controllers", "internal/nodeapi", "internal/kafka/topicname", "pkg/ident", "pkg/metadata", "pkg/nodefact", "pkg/quorum/controller", "pkg/topicconfig"},
	"internal/cli/backup":                {"internal/operator/omission", "internal/kafka/deletedtopic", "internal/kafka/brokerconfig", "pkg/metadata", "internal/operator/apiview", "api", "controllers/specs", "internal/cli", "internal/nodeapi", "internal/tier/objstore", "internal/tier/points", "pkg/ident"},
	"internal/cli":                       {"internal/operator/omission", "internal/share", "internal/testkit/imagetest", "internal/kafka/mirrorlink", "internal/kafka/restoremark", "internal/operator/mirrorplan", "internal/operator/tenancy", "internal/operator/salvage", "internal/operator/clusterconfig", "internal/kafka/brokerconfig", "internal/printable", "internal/kafka/coordinatortopic", "internal/operator/apiview", "api", "controllers/cluster", "controllers/specs", "internal/buildinfo", "internal/kafka/clientquota", "internal/cli/forecast", "internal/identity", "internal/kafka/logposition", "internal/mtls", "internal/nodeapi", "internal/kafka/topicname", "pkg/batch", "pkg/group", "pkg/ident", "pkg/metadata", "pkg/nodefact", "pkg/quorum/observer", "pkg/topicconfig", "pkg/wire", "internal/kafka/acl"},
	"pkg/highwatertest":                  {"api", "controllers/specs", "internal/localkube"},

	// Commands.
	"cmd/highwater": {"internal/operator/omission", "api", "controllers/specs", "internal/buildinfo", "internal/cli", "internal/localkube", "internal/procs"},
	"cmd/node":      {"internal/buildinfo", "internal/membudget", "internal/nodeapi", "pkg/ident", "pkg/node"},
	"cmd/operator":  {"api", "controllers", "internal/buildinfo", "internal/operator/charthook", "internal/operator/salvage", "internal/operator/statusmetric", "internal/operator/teardown", "pkg/wire"},

	// Tests, benchmarks and their support.
	"hack":                          {"api", "config", "controllers", "internal", "pkg", "test"},
	"test":                          {"api", "config", "controllers", "internal", "pkg"},
	"test/internal/rawlog":          {},
	"internal/testkit/strimzitest":  {"api/v1alpha1"},
	"internal/testkit/benchload":    {},
	"internal/testkit/benchpage":    {"internal/testkit/program"},
	"internal/testkit/bigcluster":   {"pkg/ident", "pkg/metadata"},
	"internal/testkit/checkout":     {},
	"internal/testkit/delayproxy":   {},
	"internal/testkit/imagetest":    {"pkg/metadata"},
	"internal/testkit/kafkacluster": {"internal/procs"},
	"internal/testkit/nodeproc":     {"internal/procs"},
	"internal/testkit/overlay":      {},
	"internal/testkit/program":      {},
	"internal/testkit/scrape":       {},
	"internal/testkit/testaddr":     {},
	"internal/testkit/testenv":      {"internal/localkube/assets", "internal/testkit/checkout", "internal/testkit/testscale"},
	"internal/testkit/testscale":    {},
	"internal/testkit/tokentest":    {},
	"internal/testkit/virtualtime":  {},
	"internal/testkit/wait":         {"internal/testkit/testscale"},
}

const nodeInternal = "pkg/node/internal"

// nodeLayers lists, for each package under pkg/node/internal, the siblings that it may import. The larger components
// reach each other through interfaces that pkg/node connects.
var nodeLayers = map[string][]string{
	"loop":           {},
	"metric":         {},
	"config":         {},
	"facts":          {},
	"fetchtag":       {},
	"authz":          {},
	"checkpoint":     {},
	"ctrlclient":     {},
	"quota":          {},
	"sequence":       {},
	"recovery":       {},
	"authn":          {},
	"restore":        {},
	"coordinator":    {"config", "ctrlclient", "loop", "metric"},
	"httpapi":        {"facts", "recovery"},
	"fdcache":        {},
	"logdir":         {"config", "facts", "fdcache"},
	"lifecycle":      {"config", "ctrlclient", "logdir", "loop"},
	"kraft":          {"config", "ctrlclient", "facts", "logdir", "loop", "recovery"},
	"replicas":       {"checkpoint", "config", "ctrlclient", "facts", "logdir", "loop", "metric", "replicas/cleaner", "replicas/fetcher", "replicas/host", "replicas/removal", "replicas/throttle", "replicas/workqueue"},
	"queues":         {"loop", "metric", "replicas", "tiering"},
	"kafkaapi":       {"queues", "tiering", "config", "ctrlclient", "fetchtag", "loop", "metric", "replicas", "quota", "sequence"},
	"mirrors":        {"coordinator", "loop", "mirrors/source", "replicas"},
	"mirrors/source": {},
	"tiering":        {"loop"},

	// The parts of replicas, which cannot lock a replica or reach the Manager.
	"replicas/workqueue": {},
	"replicas/host":      {"config", "facts", "logdir", "loop"},
	"replicas/removal":   {"checkpoint", "replicas/host"},
	"replicas/throttle":  {"config", "metric", "replicas/host"},
	"replicas/cleaner":   {"config", "loop", "metric", "replicas/host", "replicas/workqueue"},
	"replicas/fetcher":   {"fetchtag", "loop", "metric", "replicas/host", "replicas/throttle"},

	// Test support.
	"mirrors/sourcetest": {},
	"nodetest":           {"config"},
}

func TestNodePackagesAreLayered(t *testing.T) { checkLayers(t, nodeInternal, nodeLayers, "nodetest") }

// replicaSetLayers is the same for the steps of the ReplicaSet reconciler. No step imports status, and only the
// reconciler imports the operations migration, rollout, scaledown, rebalancing and hibernation, so it alone decides their order.
var replicaSetLayers = map[string][]string{
	"features":      {"findings", "kube", "observed"},
	"brokerconfigs": {"findings", "kube", "observed"},
	"findings":      {},
	"kube":          {"findings"},
	"observed":      {"findings"},
	"leaders":       {"findings", "observed"},
	"minisr":        {"findings", "observed"},
	"voters":        {"findings", "observed"},
	"routes":        {"findings", "kube"},
	"adminuser":     {"findings", "kube", "observed"},
	"upgrade":       {"findings", "kube", "observed"},
	"routeprobe":    {"observed"},
	"listeners":     {"findings", "kube", "observed", "routes"},
	"tls":           {"findings", "kube", "listeners", "observed"},
	"disruption":    {"findings", "kube", "leaders", "observed", "voters"},
	"budget":        {"disruption", "kube", "observed", "voters"},
	"hibernation":   {"disruption", "findings", "kube", "observed", "voters"},
	"moves":         {"disruption", "observed"},
	"marks":         {"findings", "observed"},
	"offsets":       {"findings", "moves", "observed"},
	"volumes":       {"disruption", "findings", "kube", "moves", "observed", "voters"},
	"omissions":     {"findings", "observed"},
	"nodeconfig":    {"findings", "kube", "observed", "volumes"},
	"pods":          {"findings", "kube", "observed", "tls", "volumes"},
	"retention":     {"findings", "kube", "observed", "tls", "volumes"},
	"maintenance":   {"findings"},
	"access":        {"findings", "listeners", "maintenance", "observed"},
	"rollout":       {"disruption", "findings", "kube", "maintenance", "observed", "pods"},
	"migration":     {"disruption", "findings", "kube", "maintenance", "moves", "observed", "retention", "volumes"},
	"scaledown":     {"disruption", "findings", "kube", "moves", "observed", "offsets", "retention"},
	"rebalancing":   {"disruption", "findings", "leaders", "moves", "observed"},
	"tiering":       {"findings", "kube", "observed"},
	"status":        {"brokerconfigs", "findings", "listeners", "observed", "routeprobe", "tiering", "tls", "volumes", "voters"},
	"fixture":       {"findings", "kube", "leaders", "observed"},
}

func TestReplicaSetPackagesAreLayered(t *testing.T) {
	checkLayers(t, "controllers/replicaset/internal", replicaSetLayers, "fixture")
}

// checkLayers checks the imports among the packages in dir. Only tests may import testSupport.
func checkLayers(t *testing.T, dir string, layers map[string][]string, testSupport string) {
	t.Helper()
	for _, p := range list(t) {
		name, internal := strings.CutPrefix(p.ImportPath, module+dir+"/")
		allowed, listed := layers[name]
		if internal && !listed {
			t.Errorf("%s has no entry in the layers of %s", p.ImportPath, dir)
		}
		for _, imported := range p.Imports {
			sibling, ok := strings.CutPrefix(imported, module+dir+"/")
			if ok && (sibling == testSupport || internal && !slices.Contains(allowed, sibling)) {
				t.Errorf("%s must not import %s", p.ImportPath, imported)
			}
		}
	}
}

// within says whether path is prefix or lies below it.
func within(path, prefix string) bool {
	prefix = strings.TrimSuffix(prefix, "/")
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}

func ruleFor(path string) (rule string, allowed []string, ok bool) {
	for prefix, list := range mayKnow {
		if within(path, prefix) && len(prefix) > len(rule) {
			rule, allowed, ok = prefix, list, true
		}
	}
	return rule, allowed, ok
}

func TestImportsPointOneWay(t *testing.T) {
	used := map[string]bool{}
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		rule, allowed, ok := ruleFor(path)
		if !ok {
			t.Errorf("%s has no rule: add it to mayKnow with the packages that it may import", path)
			continue
		}
		used[rule] = true
		for _, imported := range p.Imports {
			ours, found := strings.CutPrefix(imported, module)
			if !found || within(ours, rule) {
				continue
			}
			permitted := false
			for _, prefix := range allowed {
				permitted = permitted || within(ours, prefix)
			}
			if !permitted {
				t.Errorf("%s imports %s, which the architecture does not let it know", path, ours)
			}
		}
	}
	for rule := range mayKnow {
		if !used[rule] {
			t.Errorf("the rule for %s applies to no package: remove it from mayKnow", rule)
		}
	}
}

func TestTheNodeNeverLinksAKubernetesClient(t *testing.T) {
	found := false
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		if path != "cmd/node" && !strings.HasPrefix(path, "pkg/") || path == "pkg/highwatertest" {
			continue
		}
		found = found || path == "cmd/node"
		for _, dep := range p.Deps {
			if strings.HasPrefix(dep, "k8s.io/client-go") || strings.HasPrefix(dep, "sigs.k8s.io/controller-runtime") {
				t.Errorf("%s links %s: data pods hold no Kubernetes credentials and no client", path, dep)
				break
			}
		}
	}
	if !found {
		t.Fatal("cmd/node is not there")
	}
}

func TestOnlyTheDevCommandAndTestsImportTheLocalCluster(t *testing.T) {
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		if within(path, "internal/localkube") || within(path, "cmd/highwater") || within(path, "test") || path == "pkg/highwatertest" {
			continue
		}
		for _, imported := range p.Imports {
			ours := strings.TrimPrefix(imported, module)
			// internal/testkit/testenv is for TestMain functions, whose imports are not listed here.
			if within(ours, "internal/testkit/testenv") || within(ours, "internal/localkube") && path != "internal/testkit/testenv" {
				t.Errorf("%s imports %s, which belongs to the local cluster", path, ours)
			}
		}
	}
}

// The cores are pure: what they may not import keeps them replayable from a seed.
func TestCoresImportNothingThatMovesByItself(t *testing.T) {
	forbidden := map[string]bool{"os": true, "net": true, "sync": true, "math/rand": true, "net/http": true, "io/fs": true, "sync/atomic": true, "context": true}
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		switch {
		case within(path, "pkg/quorum/raft"), within(path, "pkg/quorum/controller"), within(path, "pkg/replication"), path == "internal/autoflush", path == "internal/mirror", path == "internal/share", path == "internal/membudget/ledger", path == "pkg/epoch", path == "internal/kafka/logposition", path == "pkg/metadata":
			for _, imported := range p.Imports {
				if forbidden[imported] {
					t.Errorf("%s imports %s", path, imported)
				}
			}
		}
	}
}
