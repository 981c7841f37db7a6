package kafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

// buildRelease builds a release or commit once, by default the last release, and returns its name and highwater-node.
func buildRelease(ctx context.Context, name string) (_, node string, _ error) {
	if name == "" {
		list, err := os.ReadFile("hack/releases.txt")
		releases := regexp.MustCompile(`(?m)^\d\S*`).FindAllString(string(list), -1)
		if len(releases) == 0 {
			return "", "", errors.Join(err, errors.New("found no release; run from the root of the repository"))
		}
		name = releases[len(releases)-1]
	}
	fmt.Println("Building Highwater", name)
	build := exec.CommandContext(ctx, "hack/baseline-node.sh")
	build.Env, build.Stderr = append(os.Environ(), "BASELINE="+name), os.Stderr
	dir, err := build.Output()
	switch {
	case build.ProcessState.ExitCode() == 3:
		return "", "", fmt.Errorf("%w: fetch %s, or omit release from -systems", program.ErrNotRun, name)
	case err != nil:
		return "", "", fmt.Errorf("build %s: %w", name, err)
	}
	return name, filepath.Join(strings.TrimSpace(string(dir)), "highwater-node"), nil
}
