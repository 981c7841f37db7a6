package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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

// CodeBlock returns the first code block in a language after a heading of a page, without the indentation of a list item.
func CodeBlock(page, heading, language string) string {
	GinkgoHelper()
	_, section, _ := strings.Cut(string(Must(os.ReadFile(Path(page)))), "# "+heading+"\n")
	_, block, _ := strings.Cut(section, "```"+language+"\n")
	block, _, found := strings.Cut(block, "```")
	Expect(found).To(BeTrue(), "%s has no %s block under %q", page, language, heading)
	indent := block[strings.LastIndex(block, "\n")+1:]
	return strings.ReplaceAll("\n"+block, "\n"+indent, "\n")[1:]
}
