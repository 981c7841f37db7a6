package session

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
)

// DefaultTimeout is the default of --timeout.
const DefaultTimeout = 30 * time.Second

// clientID identifies the plugin to the API server and to nodes.
const clientID = clientzone.PluginClientID

// Session is the state of one invocation. Its methods are not safe for concurrent use; what they return is.
type Session struct {
	genericiooptions.IOStreams
	// Program is the name for help texts and suggested commands: "highwater" or "kubectl highwater".
	Program string
	// FindLocal recognizes a local cluster, which has no port forwarding. If it is nil, every cluster is remote.
	FindLocal LocalFinder

	kube        *genericclioptions.ConfigFlags
	replicaSet  string
	timeout     time.Duration
	clientFlags clientFlags
	client      client.WithWatch
	// completing is set during shell completion.
	completing bool
}

// New returns a Session. It reads no file and opens no connection until a command needs one.
func New(program string, streams genericiooptions.IOStreams) *Session {
	return &Session{IOStreams: streams, Program: program, kube: genericclioptions.NewConfigFlags(true), timeout: DefaultTimeout}
}

// KubeFlags returns kubectl's connection flags.
func (s *Session) KubeFlags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("kubectl", pflag.ContinueOnError)
	s.kube.AddFlags(flags)
	return flags
}

// Bind adds kubectl's connection flags, --replicaset and --timeout to cmd and its subcommands, and returns cmd. A flag
// that cmd already defines is left as it is. As in kubectl, the help omits the rarely used connection flags.
func (s *Session) Bind(cmd *cobra.Command) *cobra.Command {
	flags := s.KubeFlags()
	flags.VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	flags.StringVarP(&s.replicaSet, "replicaset", "r", "", "name of the ReplicaSet (default: the only one in the namespace)")
	flags.DurationVar(&s.timeout, "timeout", DefaultTimeout, "how long to wait for the API server and the nodes")
	for name, usage := range map[string]string{
		"namespace":  "namespace of the ReplicaSet (default: that of the kubeconfig context)",
		"context":    "kubeconfig context to use",
		"kubeconfig": "path of the kubeconfig file",
	} {
		flags.Lookup(name).Hidden, flags.Lookup(name).Usage = false, usage
	}
	completions := map[string]cobra.CompletionFunc{
		"replicaset": s.completeReplicaSets, "namespace": s.completeNamespaces, "context": s.completeContexts,
		"timeout": cobra.NoFileCompletions,
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if cmd.Flag(f.Name) != nil {
			return
		}
		cmd.PersistentFlags().AddFlag(f)
		if complete := completions[f.Name]; complete != nil {
			utilruntime.Must(cmd.RegisterFlagCompletionFunc(f.Name, complete))
		}
	})
	return cmd
}

// WithTimeout bounds ctx by --timeout. A command that runs until it is interrupted applies it to each step.
func (s *Session) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.timeout)
}

// Namespace returns the value of --namespace, or else the namespace of the kubeconfig context.
func (s *Session) Namespace() (string, error) {
	namespace, _, err := s.kube.ToRawKubeConfigLoader().Namespace()
	return namespace, explainConfig(err)
}

// NamespaceFlag returns the value of --namespace, which may be empty. It needs no kubeconfig.
func (s *Session) NamespaceFlag() string { return *s.kube.Namespace }

// ReplicaSetFlag returns the value of --replicaset, which may be empty.
func (s *Session) ReplicaSetFlag() string { return s.replicaSet }

// Suggest returns a command line that runs on the same cluster and namespace as this invocation. Arguments are quoted
// for a POSIX shell where necessary.
func (s *Session) Suggest(args ...string) string {
	return s.Program + " " + shellLine(slices.Concat(args, givenFlags(
		"-r", s.replicaSet, "-n", *s.kube.Namespace, "--context", *s.kube.Context, "--kubeconfig", *s.kube.KubeConfig,
		"--cluster", *s.kube.ClusterName, "--server", *s.kube.APIServer, "--as", *s.kube.Impersonate,
	)))
}

// givenFlags returns the pairs of a flag and its value in which the value is not empty.
func givenFlags(pairs ...string) (args []string) {
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			args = append(args, pair...)
		}
	}
	return args
}

func shellLine(args []string) string {
	words := slices.Clone(args)
	for i, word := range words {
		switch {
		case Text(word) != word: // The output would escape it, and the shell must reverse that.
			words[i] = "$'" + Text(strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(word)) + "'"
		case !plainWord.MatchString(word):
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Client returns an uncached client for the built-in and the Highwater kinds.
func (s *Session) Client() (client.WithWatch, error) {
	if s.client != nil {
		return s.client, nil
	}
	config, err := s.restConfig()
	if err != nil {
		return nil, err
	}
	if config.Timeout == 0 {
		config.Timeout = s.timeout // API discovery takes no context.
	}
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(hwv1alpha1.AddToScheme(scheme))
	if s.client, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		return nil, fmt.Errorf("create a client for %s: %w", config.Host, err)
	}
	return s.client, nil
}

func (s *Session) restConfig() (*rest.Config, error) {
	if s.timeout <= 0 {
		return nil, Usagef("--timeout=%s is not positive; use a duration such as 30s", s.timeout)
	}
	config, err := s.kube.ToRESTConfig()
	if err != nil {
		return nil, explainConfig(err)
	}
	// Without any configuration, the loader falls back to http://localhost:8080, where some other program may listen.
	raw, err := s.kube.ToRawKubeConfigLoader().RawConfig()
	if err == nil && len(raw.Clusters) == 0 && *s.kube.APIServer == "" && config.BearerTokenFile == "" {
		return nil, explainConfig(clientcmd.ErrEmptyConfig)
	}
	config = rest.CopyConfig(config)
	config.UserAgent = clientID + "/" + buildinfo.Version
	config.Wrap(salvage.Transport(logr.Discard())) // The object's conditions report what does not decode.
	config.QPS = -1                                // The API server's priority and fairness applies.
	config.WarningHandler = rest.NewWarningWriter(s.ErrOut, rest.WarningWriterOptions{Deduplicate: true})
	return config, nil
}

func explainConfig(err error) error {
	switch {
	case err == nil:
		return nil
	case clientcmd.IsEmptyConfig(err):
		return errNoKubeconfig
	default:
		return fmt.Errorf("load the kubeconfig: %w", err)
	}
}
