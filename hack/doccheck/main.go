// Command doccheck verifies the repository's Markdown files. It resolves links, anchors, source paths and make targets,
// requires every page under docs/ to be in an index, runs the README's quick start, the tutorial and the migration from
// Strimzi on a temporary local cluster, and submits every manifest and kubectl patch to that cluster as a server-side
// dry run. Run it from the repository root with make docs-check.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
)

func main() {
	static := flag.Bool("static", false, "check only references, without starting a cluster")
	picture := flag.String("picture", "", "only run the tutorial, and draw the status during its outage in this SVG `file`")
	flag.Parse()
	if err := run(*static, *picture); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(static bool, picture string) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()

	files, err := exec.CommandContext(ctx, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.md").Output()
	if err != nil {
		return fmt.Errorf("list Markdown files with git: %w", err)
	}
	docs, err := loadManual(os.DirFS("."), strings.Split(strings.TrimSuffix(string(files), "\x00"), "\x00"))
	if err != nil {
		return err
	}
	if picture != "" {
		return withQuickStart(ctx, docs.page("README.md"), func(s session) error {
			status, err := s.runTutorial(ctx, docs.page(tutorialPage))
			if err != nil {
				return err
			}
			return os.WriteFile(picture, []byte(terminalPicture(pictureCommand, status)), 0o644)
		})
	}
	if err := errors.Join(docs.checkReferences(), docs.checkIndexes()); err != nil {
		return err
	}
	fmt.Printf("ok: references in %d pages\n", len(docs.pages))
	if static {
		return nil
	}
	return withQuickStart(ctx, docs.page("README.md"), func(s session) error {
		examplesErr := s.checkExamples(ctx, docs.pages)
		strimziErr := s.runStrimziGuide(ctx, docs.page(migrationGuide))
		_, tutorialErr := s.runTutorial(ctx, docs.page(tutorialPage)) // last, because it changes the current namespace
		return errors.Join(examplesErr, strimziErr, tutorialErr)
	})
}
