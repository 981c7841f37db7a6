package security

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

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// terminal runs shell commands with kubectl and the plugin in PATH.
type terminal struct {
	cluster *fw.Cluster
	bin     string
}

// newTerminal prepares a terminal for the enclosing Ordered container. Call it after fw.NewCluster.
func newTerminal(c *fw.Cluster) *terminal {
	t := &terminal{cluster: c}
	BeforeAll(func() {
		t.bin = GinkgoT().TempDir()
		Expect(os.Symlink(fw.CLI(), filepath.Join(t.bin, "kubectl-highwater"))).To(Succeed())
		Expect(os.Symlink(c.KubectlPath(), filepath.Join(t.bin, "kubectl"))).To(Succeed())
	})
	return t
}

func (t *terminal) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = fw.Path(".")
	cmd.Env = append(os.Environ(), "KUBECONFIG="+t.cluster.Kubeconfig(), "PATH="+t.bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	return cmd
}

// transcript returns the output of cmd and its exit code, as a terminal would show them.
func transcript(cmd *exec.Cmd) string {
	GinkgoHelper()
	out, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		Expect(err).NotTo(HaveOccurred())
	}
	text := fmt.Sprintf("%s[exit code %d]", out, cmd.ProcessState.ExitCode())
	fw.Logf("$ %s\n%s", strings.Join(cmd.Args[1:], " "), text)
	return text
}

// script runs shell commands as an administrator.
func (t *terminal) script(ctx context.Context, text string) string {
	GinkgoHelper()
	return transcript(t.command(ctx, "bash", "-euo", "pipefail", "-c", text))
}

// pluginUser has only the roles that a spec binds.
const pluginUser = "oncall"

func (t *terminal) pluginCommand(ctx context.Context, args string) *exec.Cmd {
	return t.command(ctx, filepath.Join(t.bin, "kubectl-highwater"), append(strings.Fields(args), "--namespace", t.cluster.Namespace, "--as", pluginUser)...)
}

// plugin runs the plugin as pluginUser. Its signature suits Eventually with WithArguments.
func (t *terminal) plugin(ctx context.Context, args string) string {
	GinkgoHelper()
	return transcript(t.pluginCommand(ctx, args))
}

// bindRoles gives pluginUser the ClusterRoles of config/cli in the namespace.
func (t *terminal) bindRoles(ctx context.Context) {
	GinkgoHelper()
	c := t.cluster
	fw.Must(c.Kubectl(ctx, "apply", "-k", fw.Path("config/cli")))
	for _, role := range []string{"view", "connect", "operate"} {
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "rolebinding", role, "--clusterrole=highwater-cli-"+role, "--user="+pluginUser))
	}
}

var remedyCommand = regexp.MustCompile(`(?m)^  kubectl .*$`)

// applyRemedy runs a command that lacks a permission, and then the commands that it prints.
func (t *terminal) applyRemedy(ctx context.Context, args string) {
	GinkgoHelper()
	var commands []string
	Eventually(ctx, func() []string {
		commands = remedyCommand.FindAllString(t.plugin(ctx, args), -1)
		return commands
	}).Should(HaveLen(2))
	Expect(t.script(ctx, strings.Join(commands, "\n"))).To(exitWith(0))
}

// documented returns the first shell block of a section, with the cluster's namespace in place of kafka.
func (t *terminal) documented(page, heading string) string {
	GinkgoHelper()
	_, section, _ := strings.Cut(string(fw.Must(os.ReadFile(fw.Path(page)))), "# "+heading+"\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, found := strings.Cut(block, "```")
	Expect(found).To(BeTrue(), "%s has no shell block under %q", page, heading)
	block = regexp.MustCompile(`(?m)^kubectl \w+ namespace .*\n`).ReplaceAllString(block, "")
	return strings.ReplaceAll(block, "-n kafka", "-n "+t.cluster.Namespace)
}

// exitWith matches a transcript with an exit code and all of parts.
func exitWith(code int, parts ...string) types.GomegaMatcher {
	matchers := []types.GomegaMatcher{HaveSuffix("[exit code %d]", code)}
	for _, part := range parts {
		matchers = append(matchers, ContainSubstring("%s", part))
	}
	return And(matchers...)
}
