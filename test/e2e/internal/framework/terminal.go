package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
)

// Terminal runs shell commands with kubectl and the plugin in PATH.
type Terminal struct {
	cluster *Cluster
	bin     string
}

// NewTerminal prepares a Terminal for the enclosing Ordered container. Call it after NewCluster.
func NewTerminal(c *Cluster) *Terminal {
	t := &Terminal{cluster: c}
	BeforeAll(func() {
		t.bin = GinkgoT().TempDir()
		Expect(os.Symlink(CLI(), t.Plugin())).To(Succeed())
		Expect(os.Symlink(c.KubectlPath(), filepath.Join(t.bin, "kubectl"))).To(Succeed())
	})
	return t
}

// Plugin returns the path of kubectl-highwater.
func (t *Terminal) Plugin() string { return filepath.Join(t.bin, "kubectl-highwater") }

// Command returns a command that runs in the repository's root, with an administrator's kubeconfig.
func (t *Terminal) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = Path(".")
	cmd.Env = append(os.Environ(), "KUBECONFIG="+t.cluster.Kubeconfig(), "PATH="+t.bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	return cmd
}

// Script runs shell commands until one fails, and returns their Transcript.
func (t *Terminal) Script(ctx context.Context, text string) string {
	GinkgoHelper()
	return Transcript(t.Command(ctx, "bash", "-euo", "pipefail", "-c", text))
}

// Transcript returns the output of cmd and its exit code, as a terminal would show them.
func Transcript(cmd *exec.Cmd) string {
	GinkgoHelper()
	out, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		Expect(err).NotTo(HaveOccurred())
	}
	text := fmt.Sprintf("%s[exit code %d]", out, cmd.ProcessState.ExitCode())
	Logf("$ %s\n%s", strings.Join(cmd.Args[1:], " "), text)
	return text
}

// ExitWith matches a Transcript with an exit code and all of parts.
func ExitWith(code int, parts ...string) types.GomegaMatcher {
	matchers := []types.GomegaMatcher{HaveSuffix("[exit code %d]", code)}
	for _, part := range parts {
		matchers = append(matchers, ContainSubstring("%s", part))
	}
	return And(matchers...)
}

// CodeBlocks returns the code blocks in a language from a heading of a page up to the next second-level heading. There
// must be one. Those in a list lose their indentation.
func CodeBlocks(page, heading, language string) (blocks []string) {
	GinkgoHelper()
	_, section, _ := strings.Cut(string(Must(os.ReadFile(Path(page)))), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range regexp.MustCompile("(?s)( *)```"+language+"(\n.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.ReplaceAll(match[2], "\n"+match[1], "\n")[1:])
	}
	Expect(blocks).NotTo(BeEmpty(), "%s has no %s block under %q", page, language, heading)
	return blocks
}
