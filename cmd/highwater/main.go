package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // The authentication providers that kubectl supports.
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// The names under which kubectl looks for a plugin and for its completion.
const (
	pluginName    = "kubectl-highwater"
	completerName = "kubectl_complete-highwater"
)

func main() {
	// The libraries log errors that they also return, such as those of a tunnel that closes.
	klog.SetLogger(logr.Discard())
	ctrllog.SetLogger(logr.Discard())
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	// The second Ctrl-C ends the program immediately.
	context.AfterFunc(ctx, stop)
	code := run(ctx, os.Args, genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr})
	stop()
	os.Exit(code)
}

// run executes a command line and returns the exit code.
func run(ctx context.Context, argv []string, streams genericiooptions.IOStreams) int {
	program, args := invocation(argv)
	s := session.New(program, streams)
	s.FindLocal = findLocal
	root := rootCommand()
	addClusterCommands(root, s)
	root.SetArgs(args)
	started := false
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		// Cobra validates these after this hook.
		err := errors.Join(cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
		started = err == nil
		return err
	}
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !started {
		err = session.Usagef("%w", err)
	}
	if exit, ok := err.(*exec.ExitError); ok { //nolint:errorlint // Only dev kubectl returns one unwrapped.
		return exit.ExitCode()
	}
	code := session.ExitCode(err)
	if code == session.ExitOK || code == session.ExitProblem {
		return code
	}
	fmt.Fprint(streams.ErrOut, program, ": ")
	for line := range strings.Lines(strings.ReplaceAll(err.Error(), "\t", "  ")) {
		fmt.Fprintln(streams.ErrOut, session.Text(strings.TrimSuffix(line, "\n")))
	}
	fmt.Fprint(streams.ErrOut, session.Remedy(err))
	if code == session.ExitUsage {
		fmt.Fprintf(streams.ErrOut, "See '%s --help'.\n", cmd.CommandPath())
	} else if errors.Is(err, context.DeadlineExceeded) && cmd.Flag("timeout") != nil {
		fmt.Fprintln(streams.ErrOut, "If the cluster or the network is slow, raise --timeout.")
	}
	return code
}

// invocation returns the program's name for help texts, and the arguments for cobra.
func invocation(argv []string) (program string, args []string) {
	switch filepath.Base(argv[0]) {
	case pluginName:
		return "kubectl highwater", argv[1:]
	case completerName:
		return "kubectl highwater", append([]string{cobra.ShellCompRequestCmd}, argv[1:]...)
	default:
		return "highwater", argv[1:]
	}
}
