package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const tutorialPage = "docs/tutorial.md"

// step is a shell block of the tutorial, and the output that the page shows for it in the following text block.
type step struct{ section, script, shown string }

// tutorialSteps returns the steps of the numbered sections. The others start and stop the cluster.
func tutorialSteps(tutorial *page) []step {
	var steps []step
	for _, b := range tutorial.blocks {
		switch {
		case strings.IndexAny(b.section, "123456789") != 0:
		case b.language == "sh":
			steps = append(steps, step{section: b.section, script: b.text})
		case b.language == "text" && len(steps) > 0:
			steps[len(steps)-1].shown += b.text
		}
	}
	return steps
}

// runTutorial runs every step and compares its output with the page. It returns the output of pictureCommand.
func (s session) runTutorial(ctx context.Context, tutorial *page) (string, error) {
	status := ""
	for _, st := range tutorialSteps(tutorial) {
		out, err := s.run(ctx, userShell+st.script, "")
		// The tutorial shows commands that fail. Such a command is alone in its step, and its output decides.
		if st.shown != "" && strings.Count(st.script, "\n") == 1 {
			err = nil
		}
		if err := errors.Join(err, compareOutput(st.shown, out)); err != nil {
			return "", fmt.Errorf("%s#%s: %w", tutorial.path, st.section, err)
		}
		if strings.TrimSpace(st.script) == pictureCommand {
			status = out
		}
	}
	if status == "" {
		return "", fmt.Errorf("%s: the README's picture needs a step that is only %q", tutorial.path, pictureCommand)
	}
	fmt.Println("ok: tutorial")
	return status, nil
}

var duration = regexp.MustCompile(`\b(\d[\d.]*(ms|s|m))+\b`)

// compareOutput requires the shown lines to be lines of the output, in that order. It ignores spacing and the values of
// durations, and "..." stands for any text.
func compareOutput(shown, output string) error {
	rest := normalizedLines(output)
	for _, line := range normalizedLines(shown) {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(rest, pattern.MatchString)
		if i < 0 {
			return fmt.Errorf("the page shows %q, but the output is:\n%s", line, output)
		}
		rest = rest[i+1:]
	}
	return nil
}

func normalizedLines(text string) []string {
	var lines []string
	for line := range strings.Lines(duration.ReplaceAllString(text, "DURATION")) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}
