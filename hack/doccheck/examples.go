package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/internal/node"
)

// The API server only warns about an unknown field in a patch.
const dryRun = " --dry-run=server --warnings-as-errors"

const backupGuide = "docs/backup.md"

// patchCommand captures a kubectl patch without its namespace, so that it applies to the quick start's objects.
var patchCommand = regexp.MustCompile(`(?m)^kubectl (?:-n \S+ )?(patch .*')`)

func (s session) checkExamples(ctx context.Context, pages []*page) error {
	// An empty namespace makes the API server validate manifests as new objects.
	if err := s.kubectl(ctx, "create namespace examples", ""); err != nil {
		return err
	}
	var errs []error
	count := 0
	for _, p := range pages {
		for _, b := range p.blocks {
			if p.path == tutorialPage || (p.path == migrationGuide && b.chapter == strimziChapter) {
				continue // These commands run in full.
			}
			record := func(err error) {
				count++
				if err != nil {
					errs = append(errs, fmt.Errorf("%s#%s: %w", p.path, b.section, err))
				}
			}
			if b.language == "yaml" {
				record(s.checkYAML(ctx, b.text))
			}
			if p.path == backupGuide {
				continue // Its patches need a cluster with a bucket, on which the end-to-end tests run them.
			}
			for _, match := range patchCommand.FindAllStringSubmatch(b.text, -1) {
				record(s.kubectl(ctx, match[1]+dryRun, ""))
			}
		}
	}
	if len(errs) == 0 {
		fmt.Printf("ok: %d manifests and patches\n", count)
	}
	return errors.Join(errs...)
}

// checkYAML validates a part of a ReplicaSet's spec, a node.yaml, chart values, a kustomize overlay or, by default,
// complete objects.
func (s session) checkYAML(ctx context.Context, text string) error {
	switch {
	case strings.HasPrefix(text, "spec:"):
		return s.kubectl(ctx, "patch hwrs logs --type=merge --patch-file=/dev/stdin"+dryRun, text)
	case strings.HasPrefix(text, "clusterId:"):
		file := filepath.Join(s.dir, "node.yaml")
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			return err
		}
		_, err := node.LoadSharedConfig(file)
		return err
	case strings.HasPrefix(text, "# values.yaml"):
		defaults, err := os.ReadFile(filepath.Join("charts", "highwater", "values.yaml"))
		if err != nil {
			return err
		}
		return checkValues([]byte(text), defaults)
	case strings.HasPrefix(text, "apiVersion: kustomize."):
		return s.checkOverlay(ctx, text)
	case strings.HasPrefix(text, "apiVersion: security.istio.io/"): // The cluster lacks Istio's CRDs, so only the syntax is checked.
		return yaml.UnmarshalStrict([]byte(text), new(map[string]any))
	}
	return s.kubectl(ctx, "create -n examples -f -"+dryRun, text)
}

// checkOverlay applies a kustomization that expects the checkout at ../highwater.
func (s session) checkOverlay(ctx context.Context, text string) error {
	parent, err := os.MkdirTemp(s.dir, "kustomize")
	if err != nil {
		return err
	}
	overlay := filepath.Join(parent, "overlay")
	if err := errors.Join(
		os.CopyFS(filepath.Join(parent, "highwater", "config"), os.DirFS("config")),
		os.Mkdir(overlay, 0o755),
		os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(text), 0o644),
	); err != nil {
		return err
	}
	return s.kubectl(ctx, fmt.Sprintf("apply --server-side --force-conflicts -k %q", overlay)+dryRun, "")
}

func (s session) kubectl(ctx context.Context, args, stdin string) error {
	_, err := s.run(ctx, "bin/highwater dev kubectl "+args, stdin)
	return err
}
