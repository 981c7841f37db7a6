package main

import (
	"context"
	"fmt"

	"github.com/highwater-io/highwater/internal/testkit/strimzitest"
)

const migrationGuide, strimziChapter = "docs/migrating.md", "from-strimzi"

// runStrimziGuide runs all commands of that chapter, in a namespace with the objects of a Strimzi installation.
// No Kafka runs there, so its Mirror is validated but copies nothing.
func (s session) runStrimziGuide(ctx context.Context, guide *page) error {
	installation, err := strimzitest.New()
	if err != nil {
		return err
	}
	for _, step := range [][2]string{
		{"create namespace kafka", ""},
		{"create -f -", strimzitest.CRDs()},
		{"wait --for=condition=Established -f -", strimzitest.CRDs()},
		{"create -n kafka -f -", strimzitest.Definition + installation.Children()},
	} {
		if err := s.kubectl(ctx, step[0], step[1]); err != nil {
			return fmt.Errorf("prepare %s: %w", guide.path, err)
		}
	}
	for _, b := range guide.blocks {
		if b.chapter != strimziChapter {
			continue
		}
		if _, err := s.run(ctx, userShell+b.text, ""); err != nil {
			return fmt.Errorf("%s#%s: %w", guide.path, b.section, err)
		}
	}
	if err := s.kubectl(ctx, "wait -n kafka service/my-cluster-kafka-bootstrap --for=jsonpath={.metadata.ownerReferences[0].name}=logs", ""); err != nil {
		return fmt.Errorf("%s did not move the bootstrap Service: %w", guide.path, err)
	}
	fmt.Println("ok: Strimzi guide")
	return nil
}
