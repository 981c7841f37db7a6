// Command docgen generates docs/reference.md and docs/reference/ from the code, the CRDs and the binaries in bin/.
// Run it from the repository root with make docs. With -check, it writes nothing and fails if a page is outdated.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

var pages = []struct {
	file, title, summary string
	write                func(*markdown) error
}{
	{"replicaset.md", "ReplicaSet", "Spec and status fields of a cluster", crdPage("hwreplicasets")},
	{"topic.md", "Topic", "Spec and status fields of a topic", crdPage("topics")},
	{"partition.md", "Partition", "Spec and status fields of a partition", crdPage("partitions")},
	{"user.md", "User", "Spec and status fields of a user", crdPage("hwusers")},
	{"mirror.md", "Mirror", "Spec and status fields of a mirror", crdPage("mirrors")},
	{"conditions.md", "Conditions", "Condition types and their reasons", writeConditions},
	{"events.md", "Events", "Kubernetes events", writeEvents},
	{"metrics.md", "Metrics", "Prometheus metrics of nodes and the operator", writeMetrics},
	{"commands.md", "Commands", "Commands and flags of kubectl highwater", writeCommands},
	{"flags.md", "Flags", "Command-line help of the 3 binaries", writeFlags},
	{"topic-configs.md", "Topic configs", "Supported Kafka topic configs and their defaults", writeTopicConfigs},
	{"kafka-apis.md", "Kafka APIs", "Request versions per listener", writeKafkaAPIs},
	{"formats.md", "Stored formats", "What each release stores, and from when", writeFormats},
}

func main() {
	check := flag.Bool("check", false, "fail if a page is outdated, instead of writing it")
	flag.Parse()
	emit := save
	if *check {
		emit = compare
	}
	if err := generate(emit); err != nil {
		fmt.Fprintln(os.Stderr, "docgen:", err)
		os.Exit(1)
	}
}

func generate(emit func(path, text string) error) error {
	var errs []error
	index := newPage("Reference")
	index.table("Page", "Contents")
	for _, page := range pages {
		out := newPage(page.title)
		if err := page.write(out); err != nil {
			return fmt.Errorf("%s: %w", page.file, err)
		}
		errs = append(errs, emit("docs/reference/"+page.file, out.String()))
		index.row(fmt.Sprintf("[%s](reference/%s)", page.title, page.file), page.summary)
	}
	return errors.Join(append(errs, emit("docs/reference.md", index.String()))...)
}

func save(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

func compare(path, text string) error {
	stored, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("%w; run make docs", err)
	}
	if string(stored) != text {
		return fmt.Errorf("%s is outdated; run make docs", path)
	}
	return nil
}
