package security

import (
	"context"
	"os/exec"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// terminal also runs the plugin with limited permissions.
type terminal struct {
	*fw.Terminal
	cluster *fw.Cluster
}

func newTerminal(c *fw.Cluster) *terminal { return &terminal{fw.NewTerminal(c), c} }

// pluginUser has only the roles that a spec binds.
const pluginUser = "oncall"

func (t *terminal) pluginCommand(ctx context.Context, args string) *exec.Cmd {
	return t.Command(ctx, t.Plugin(), append(strings.Fields(args), "--namespace", t.cluster.Namespace, "--as", pluginUser)...)
}

// plugin runs the plugin as pluginUser. Its signature suits Eventually with WithArguments.
func (t *terminal) plugin(ctx context.Context, args string) string {
	GinkgoHelper()
	return fw.Transcript(t.pluginCommand(ctx, args))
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
	Expect(t.Script(ctx, strings.Join(commands, "\n"))).To(fw.ExitWith(0))
}

// documented returns the first shell block of a section, with the cluster's namespace in place of kafka.
func (t *terminal) documented(page, heading string) string {
	GinkgoHelper()
	block := regexp.MustCompile(`(?m)^kubectl \w+ namespace .*\n`).ReplaceAllString(fw.CodeBlocks(page, heading, "sh")[0], "")
	return strings.ReplaceAll(block, "-n kafka", "-n "+t.cluster.Namespace)
}
