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
	"pkg/ident":                                  {},
	"internal/storage/vfs":                       {"pkg/ident"},
	"pkg/compression":                            {"pkg/membudget", "pkg/buffer"},
	"internal/storage/flushjournal":              {"internal/storage/vfs"},
	"pkg/batch":                                  {"pkg/compression", "pkg/ident"},
	"pkg/epoch":                                  {"pkg/ident"},
	"pkg/nodeapi/nodefact":                       {"pkg/ident"},
	"pkg/topicconfig":                            {"pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/buffer":                                 {},
	"internal/wire":                              {"pkg/ident", "pkg/buffer", "internal/wire/admission", "pkg/membudget", "pkg/kafka/apitable", "pkg/kafka/requestcost", "internal/wire/mtls/tlsaccept"},
	"pkg/metadata":                               {"pkg/ident", "pkg/batch"},
	"internal/storage/log":                       {"pkg/compression", "pkg/membudget", "pkg/ident", "internal/storage/vfs", "pkg/batch", "pkg/epoch"},
	"pkg/quorum/raft":                            {"pkg/ident", "pkg/epoch", "pkg/batch", "pkg/quorum/raft"},
	"pkg/placement":                              {"pkg/placement/placer", "pkg/ident"},
	"pkg/placement/placer":                       {"pkg/placement/failover", "pkg/ident", "pkg/metadata"},
	"pkg/placement/failover":                     {},
	"pkg/placement/traffic":                      {"pkg/placement/rebalance", "pkg/nodeapi", "pkg/ident", "pkg/metadata"},
	"pkg/quorum/controller":                      {"pkg/kafka/tenantlimit", "pkg/kafka/deletedtopic", "pkg/kafka/retainmark", "pkg/share", "pkg/kafka/backupmark", "pkg/kafka/terms", "pkg/kafka/restoremark", "pkg/kafka/mirrorlink", "pkg/kafka/coordinatortopic", "pkg/placement/failover", "pkg/placement/placer", "pkg/kafka/producerid", "pkg/kafka/logposition", "pkg/kafka/acl", "pkg/ident", "pkg/metadata", "pkg/placement", "pkg/topicconfig", "pkg/quorum/controller", "pkg/kafka/brokerconfig", "pkg/kafka/topicname", "pkg/kafka/clientquota", "pkg/kafka/scramcred"},
	"internal/wire/observer":                     {"pkg/ident", "pkg/batch", "pkg/metadata", "internal/wire"},
	"pkg/share":                                  {"pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/group":                                  {"pkg/kafka/deletedtopic", "pkg/kafka/restoremark", "pkg/share", "pkg/kafka/topicregex", "pkg/kafka/coordinatortopic", "pkg/kafka/journal", "pkg/membudget/ledger", "pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/group/internal/budget":                  {"pkg/membudget/ledger"},
	"pkg/membudget/ledger":                       {},
	"pkg/kafka/journal":                          {"pkg/batch", "pkg/ident"},
	"pkg/txn":                                    {"pkg/kafka/coordinatortopic", "pkg/kafka/journal", "pkg/batch", "pkg/ident"},
	"pkg/replication":                            {"pkg/ident", "pkg/epoch"},
	"internal/storage/exec":                      {"pkg/kafka/backupmark", "internal/storage/tier/layout", "internal/storage/tier/tierlog", "pkg/kafka/mirrorlink", "pkg/mirror", "pkg/kafka/logposition", "pkg/compression", "pkg/ident", "internal/storage/vfs", "pkg/batch", "pkg/epoch", "internal/storage/log", "pkg/metadata", "pkg/quorum/raft", "pkg/quorum/controller", "pkg/replication"},
	"test/sim/simulator":                         {"pkg/share", "pkg/kafka/fetchstream", "pkg/kafka/backupmark", "internal/storage/tier", "pkg/kafka/mirrorlink", "pkg/mirror", "pkg/nodeapi", "pkg/txn", "pkg/kafka/coordinatortopic", "pkg/kafka/journal", "pkg/kafka/logposition", "pkg/ident", "internal/storage/vfs", "pkg/batch", "pkg/epoch", "internal/storage/log", "pkg/metadata", "pkg/quorum/raft", "pkg/quorum/controller", "pkg/replication", "internal/storage/exec", "pkg/topicconfig", "pkg/group", "test/sim/simulator"},
	"internal/node":                              {"pkg/kafka/tenantlimit", "pkg/kafka/deletedtopic", "pkg/kafka/retainmark", "pkg/replication/autoflush", "pkg/share", "pkg/kafka/fetchstream", "pkg/kafka/backupmark", "pkg/kafka/terms", "internal/storage/flushjournal", "pkg/kafka/restoremark", "internal/storage/tier", "pkg/kafka/mirrorlink", "pkg/mirror", "pkg/txn", "pkg/kafka/topicregex", "pkg/kafka/coordinatortopic", "pkg/kafka/producerid", "pkg/kafka/logposition", "pkg/kafka/acl", "pkg/", "pkg/nodeapi", "pkg/compression", "internal/wire/admission", "pkg/kafka/brokerconfig", "internal/buildinfo", "pkg/kafka/journal", "pkg/kafka/topicname", "pkg/membudget", "pkg/kafka/requestcost", "pkg/identity", "pkg/kafka/login", "internal/wire/mtls", "pkg/kafka/clientquota", "pkg/kafka/scramcred", "internal/wire/mtls/tlsaccept"},
	"internal/node/nodetest":                     {"pkg/", "internal/testkit/wait", "internal/testkit/testscale", "pkg/identity", "internal/wire/mtls"},
	"pkg/kafka/fetchstream":                      {"pkg/batch", "pkg/ident", "pkg/replication"},
	"pkg/kafka/restoremark":                      {"pkg/ident", "pkg/metadata"},
	"pkg/kafka/terms":                            {"pkg/ident", "pkg/metadata"},
	"internal/storage/tier/lineage":              {"pkg/kafka/terms", "pkg/nodeapi", "internal/storage/tier", "pkg/epoch", "pkg/ident", "internal/storage/log", "pkg/metadata", "internal/storage/vfs"},
	"internal/storage/tier/suspect":              {"internal/storage/tier/layout", "internal/storage/tier/objstore", "pkg/ident"},
	"internal/storage/tier/numbered":             {"internal/storage/tier/layout", "internal/storage/tier/objstore"},
	"internal/storage/tier/points":               {"pkg/kafka/backupmark", "pkg/kafka/coordinatortopic", "pkg/kafka/restoremark", "pkg/nodeapi", "internal/storage/tier", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"pkg/kafka/deletedtopic":                     {"pkg/kafka/backupmark", "pkg/ident", "pkg/metadata"},
	"pkg/kafka/tenantlimit":                      {"pkg/kafka/backupmark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"pkg/kafka/retainmark":                       {"pkg/ident", "pkg/metadata"},
	"pkg/kafka/backupmark":                       {"pkg/ident", "pkg/metadata"},
	"internal/storage/tier/tierlog":              {"pkg/epoch", "pkg/ident", "internal/storage/log", "internal/storage/vfs"},
	"internal/storage/tier/layout":               {"pkg/batch", "pkg/epoch", "pkg/ident", "internal/storage/log"},
	"internal/storage/tier/archive":              {"internal/storage/tier/numbered", "pkg/compression", "pkg/nodeapi", "internal/storage/tier/layout", "internal/storage/tier/objstore", "internal/storage/tier/tierlog", "pkg/batch", "pkg/epoch", "pkg/ident", "internal/storage/log", "internal/storage/exec"},
	"internal/storage/tier/objstore":             {"internal/secretdata"},
	"internal/storage/tier/objstore/storeserver": {"internal/procs", "internal/testkit", "internal/storage/tier/objstore"},
	"internal/storage/tier/metabackup":           {"internal/storage/tier/objstore", "pkg/batch", "pkg/ident", "pkg/metadata"},
	"pkg/kafka/producerid":                       {},
	"pkg/kafka/mirrorlink":                       {"pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"pkg/mirror":                                 {"pkg/compression", "pkg/kafka/mirrorlink", "pkg/nodeapi", "pkg/batch", "pkg/ident"},
	"controllers/mirrorplan":                     {"api", "pkg/kafka/restoremark", "pkg/kafka/coordinatortopic", "pkg/kafka/mirrorlink", "pkg/nodeapi", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"pkg/membudget":                              {},
	"internal/wire/admission":                    {"pkg/membudget"},
	"pkg/kafka/requestcost":                      {"pkg/kafka/apitable"},
	"pkg/kafka/apitable":                         {},
	"pkg/nodeapi/nodefile":                       {"pkg/ident"},
	"pkg/replication/autoflush":                  {"pkg/ident", "pkg/metadata"},
	"pkg/nodeapi":                                {"pkg/kafka/mirrorlink", "pkg/kafka/logposition", "pkg/identity", "internal/wire/mtls", "pkg/epoch", "pkg/ident"},
	"api":                                        {},
	"controllers/gate":                           {"pkg/kafka/restoremark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"controllers/internal/roll":                  {"controllers/gate", "pkg/ident"},
	"pkg/kafka/acl":                              {"pkg/kafka/topicname", "pkg/identity", "pkg/metadata"},
	"internal/wire/mtls":                         {"pkg/identity", "pkg/ident"},
	"internal/wire/mtls/tlsaccept":               {},
	"pkg/identity":                               {"pkg/ident"},
	"pkg/kafka/login":                            {"pkg/metadata"},
	"pkg/kafka/logposition":                      {"pkg/ident", "pkg/epoch", "pkg/metadata"},
	"pkg/kafka/clientquota":                      {"pkg/metadata"},
	"pkg/kafka/scramcred":                        {"pkg/metadata"},
	"pkg/placement/rebalance":                    {"pkg/placement/failover", "pkg/ident"},
	"controllers/pki":                            {"pkg/identity", "internal/wire/mtls", "internal/secretdata"},
	"controllers":                                {"pkg/kafka/tenantlimit", "controllers/omission", "pkg/kafka/deletedtopic", "pkg/kafka/retainmark", "pkg/replication/autoflush", "pkg/placement/traffic", "pkg/share", "pkg/kafka/backupmark", "pkg/kafka/terms", "pkg/kafka/restoremark", "pkg/kafka/mirrorlink", "controllers/mirrorplan", "controllers/tenancy", "controllers/salvage", "controllers/internal/childcache", "controllers/clusterconfig", "internal/printable", "pkg/kafka/coordinatortopic", "controllers/apiview", "pkg/placement/placer", "pkg/kafka/logposition", "pkg/nodeapi", "controllers/pki", "pkg/kafka/acl", "api", "controllers", "pkg/kafka/brokerconfig", "pkg/kafka/topicname", "controllers/gate", "pkg/placement/rebalance", "controllers/internal/roll", "pkg/identity", "pkg/kafka/login", "internal/wire/mtls", "pkg/ident", "pkg/metadata", "pkg/nodeapi/nodefact", "pkg/placement", "internal/wire/observer", "pkg/topicconfig", "internal/wire", "pkg/kafka/clientquota", "pkg/kafka/scramcred", "internal/secretdata"},
	"internal/localkube":                         {"internal/localkube", "internal/procs", "internal/buildinfo", "hack/kube", "config"},
	"config":                                     {},
	"pkg/kafka/brokerconfig":                     {"pkg/share", "pkg/kafka/topicname", "pkg/kafka/coordinatortopic", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"internal/buildinfo":                         {},
	"internal/procs":                             {},
	"internal/printable":                         {},
	"internal/secretdata":                        {},
	"pkg/kafka/topicname":                        {"pkg/kafka/coordinatortopic"},
	"pkg/kafka/coordinatortopic":                 {"pkg/metadata", "pkg/topicconfig"},
	"pkg/kafka/topicregex":                       {},
	"controllers/clusterconfig":                  {"api", "pkg/nodeapi/nodefile", "pkg/kafka/brokerconfig", "pkg/kafka/coordinatortopic", "pkg/topicconfig"},
	"controllers/apiview":                        {"api", "pkg/kafka/restoremark", "pkg/ident", "pkg/metadata", "pkg/topicconfig"},
	"controllers/charthook":                      {"controllers/omission", "api", "controllers/specs", "internal/wire/clientconfig", "internal/wire/mtls"},
	"controllers/internal/childcache":            {"api", "controllers/specs"},
	"controllers/salvage":                        {"api"},
	"controllers/loss":                           {"api", "controllers/specs", "pkg/kafka/brokerconfig", "controllers/clusterconfig", "pkg/topicconfig"},
	"controllers/omission":                       {"api", "controllers/specs", "pkg/kafka/brokerconfig", "controllers/clusterconfig", "controllers/loss", "pkg/topicconfig"},
	"controllers/statusmetric":                   {"api"},
	"controllers/tenancy":                        {"pkg/kafka/tenantlimit", "api", "pkg/metadata", "pkg/topicconfig"},
	"controllers/teardown":                       {"api", "controllers/specs"},
	"internal/cli/forecast":                      {"pkg/kafka/login", "controllers/loss", "controllers/omission", "pkg/placement/traffic", "pkg/share", "pkg/kafka/mirrorlink", "controllers/mirrorplan", "controllers/tenancy", "controllers/apiview", "controllers/clusterconfig", "pkg/kafka/brokerconfig", "api", "controllers", "pkg/nodeapi", "pkg/kafka/topicname", "pkg/ident", "pkg/metadata", "pkg/nodeapi/nodefact", "pkg/quorum/controller", "pkg/topicconfig"},
	"internal/cli/backup":                        {"controllers/omission", "pkg/kafka/deletedtopic", "pkg/kafka/brokerconfig", "pkg/metadata", "controllers/apiview", "api", "controllers/specs", "internal/cli", "pkg/nodeapi", "internal/storage/tier/objstore", "internal/storage/tier/points", "pkg/ident"},
	"internal/cli":                               {"controllers/omission", "pkg/share", "internal/testkit/imagetest", "pkg/kafka/mirrorlink", "pkg/kafka/restoremark", "controllers/mirrorplan", "controllers/tenancy", "controllers/salvage", "controllers/clusterconfig", "pkg/kafka/brokerconfig", "internal/printable", "pkg/kafka/coordinatortopic", "controllers/apiview", "api", "controllers/cluster", "controllers/specs", "internal/buildinfo", "pkg/kafka/clientquota", "internal/cli/forecast", "pkg/identity", "pkg/kafka/logposition", "internal/wire/mtls", "pkg/nodeapi", "pkg/kafka/topicname", "pkg/batch", "pkg/group", "pkg/ident", "pkg/metadata", "pkg/nodeapi/nodefact", "internal/wire/observer", "pkg/topicconfig", "internal/wire", "pkg/kafka/acl"},
	"pkg/highwatertest":                          {"api", "controllers/specs", "internal/localkube"},

	// Commands.
	"cmd/highwater": {"controllers/omission", "api", "controllers/specs", "internal/buildinfo", "internal/cli", "internal/localkube", "internal/procs"},
	"cmd/node":      {"internal/buildinfo", "pkg/membudget", "pkg/nodeapi", "pkg/ident", "internal/node"},
	"cmd/operator":  {"api", "controllers", "internal/buildinfo", "controllers/charthook", "controllers/salvage", "controllers/statusmetric", "controllers/teardown", "internal/wire"},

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

const nodeInternal = "internal/node"

// nodeLayers lists, for each package under internal/node, the siblings that it may import. The larger components
// reach each other through interfaces that internal/node connects.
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
		case within(path, "pkg/quorum/raft"), within(path, "pkg/quorum/controller"), within(path, "pkg/replication"), path == "pkg/replication/autoflush", path == "pkg/mirror", path == "pkg/share", path == "pkg/membudget/ledger", path == "pkg/epoch", path == "pkg/kafka/logposition", path == "pkg/metadata":
			for _, imported := range p.Imports {
				if forbidden[imported] {
					t.Errorf("%s imports %s", path, imported)
				}
			}
		}
	}
}
