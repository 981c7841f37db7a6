package copies

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const guidePage = "docs/backup.md"

var (
	exampleTime    = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z`)
	exampleTimeout = regexp.MustCompile(`--timeout=\w+`)
)

// guide follows docs/backup.md in a directory of its own.
type guide struct {
	*fw.Terminal
	dir string
	// at replaces the times in the examples.
	at string
}

// commands returns the shell blocks of a section.
func commands(heading string) []string { return fw.CodeBlocks(guidePage, heading, "sh") }

// save writes the manifest of a section to a file.
func (g *guide) save(heading, file string) {
	GinkgoHelper()
	manifest := exampleTime.ReplaceAllString(fw.CodeBlocks(guidePage, heading, "yaml")[0], g.at)
	Expect(os.WriteFile(filepath.Join(g.dir, file), []byte(manifest), 0o600)).To(Succeed())
}

// run returns the output of commands that must succeed.
func (g *guide) run(ctx context.Context, blocks ...string) string {
	GinkgoHelper()
	script := exampleTime.ReplaceAllString(strings.Join(blocks, "\n"), g.at)
	script = exampleTimeout.ReplaceAllString(script, "--timeout="+fw.Seconds(120).String())
	output := g.Script(ctx, fmt.Sprintf("cd %q\n%s", g.dir, script))
	Expect(output).To(fw.ExitWith(0))
	return output
}

// createPoint returns the time of a new restore point.
func (g *guide) createPoint(ctx context.Context) string {
	GinkgoHelper()
	return exampleTime.FindString(g.run(ctx, "kubectl highwater backup create logs --timeout=1m 2>/dev/null"))
}

// choosePoint reads the output of backup list --topic, and takes the last point before a loss that has a number of offsets.
func (g *guide) choosePoint(listing string, offsets int) {
	GinkgoHelper()
	rows := regexp.MustCompile(fmt.Sprintf(`(?m)^(?:\S+ +){4}%d .*before a loss`, offsets)).FindAllString(listing, -1)
	Expect(rows).NotTo(BeEmpty(), "no point before a loss has %d offsets", offsets)
	g.at = exampleTime.FindString(rows[len(rows)-1])
}
