package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/localkube"
)

// Labels by which the pods of nodes are known.
const (
	nameLabel     = "app.kubernetes.io/name"
	instanceLabel = "app.kubernetes.io/instance"
	productName   = "highwater"
)

type bootstrapOptions struct{ namespace, listener, user, configDir string }

func bootstrapCommand(dir *string) *cobra.Command {
	var o bootstrapOptions
	cmd := &cobra.Command{
		Use:   "bootstrap REPLICASET",
		Short: "Print the bootstrap servers for local Kafka clients, or write their configuration",
		Example: `  highwater dev bootstrap logs --config client
  kcat -F client/kcat.conf -C -t payments -e`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, *dir, args[0]) },
	}
	cmd.Flags().StringVarP(&o.namespace, "namespace", "n", "", "namespace of the ReplicaSet (default: the context's)")
	cmd.Flags().StringVar(&o.listener, "listener", "", "name of the listener (default: the first, or the User's)")
	cmd.Flags().StringVar(&o.configDir, "config", "", "directory to which to write kcat.conf, client.properties and the other files of the User's Secret")
	cmd.Flags().StringVar(&o.user, "user", "", "User whose credentials --config writes, as NAME or NAMESPACE/NAME (default: REPLICASET-admin, unless the listener is anonymous)")
	return cmd
}

func (o bootstrapOptions) run(cmd *cobra.Command, dir, name string) error {
	if o.user != "" && o.configDir == "" {
		return session.Usagef("--user needs --config DIR")
	}
	ctx, remote := cmd.Context(), localkube.Connect(dir)
	config, namespace, err := loadContext(remote.Kubeconfig(), o.namespace)
	if err != nil {
		return fmt.Errorf("no local cluster in %s: %w", dir, err)
	}
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), hwv1alpha1.AddToScheme(scheme)); err != nil {
		return err
	}
	k, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	var stored hwv1alpha1.ReplicaSet
	if err := k.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &stored); err != nil {
		return err
	}
	rs := omission.InForce(&stored)
	l, userFiles, err := o.selectListener(ctx, k, rs)
	if err != nil {
		return err
	}
	addresses, err := bootstrapOf(ctx, k, remote, rs, l.Port)
	if err != nil {
		return err
	}
	bootstrap := strings.Join(addresses, ",")
	if o.configDir != "" {
		if err := writeClientFiles(o.configDir, bootstrap, userFiles); err != nil {
			return fmt.Errorf("--config: %w", err)
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "Wrote the client configuration to %s. Write it again after the brokers' pods have been recreated.\n", o.configDir)
	} else if security := describeSecurity(specs.Served(l)); security != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "Listener %s%s. --config DIR writes a complete client configuration.\n", l.Name, security)
	}
	fmt.Fprintln(cmd.OutOrStdout(), bootstrap)
	return nil
}

// selectListener also returns the files of the User, if --config needs one for the listener.
func (o bootstrapOptions) selectListener(ctx context.Context, k client.Client, rs *resolved.ReplicaSet) (hwv1alpha1.Listener, clientFiles, error) {
	l, err := listenerNamed(rs, o.listener)
	if err != nil || o.configDir == "" || o.user == "" && !l.TLS && len(l.Authentication) == 0 {
		return l, nil, err
	}
	user := cmp.Or(o.user, rs.AdminUserName())
	files, described, err := readUserFiles(ctx, k, rs, user)
	if err != nil {
		return l, nil, err
	}
	if o.listener != "" && o.listener != described {
		return l, nil, session.Usagef("the Secret of User %s describes listener %s; omit --listener, or set its spec.secret.listener", user, described)
	}
	l, err = listenerNamed(rs, described)
	return l, files, err
}

// loadContext returns the current context of a kubeconfig, and its namespace unless one is given.
func loadContext(path, namespace string) (*rest.Config, string, error) {
	file, err := (&clientcmd.ClientConfigLoadingRules{ExplicitPath: path}).Load()
	if err != nil {
		return nil, "", err
	}
	var overrides clientcmd.ConfigOverrides
	overrides.Context.Namespace = namespace
	current := clientcmd.NewDefaultClientConfig(*file, &overrides)
	config, err := current.ClientConfig()
	if err != nil {
		return nil, "", err
	}
	namespace, _, err = current.Namespace()
	return config, namespace, err
}

func listenerNamed(rs *resolved.ReplicaSet, name string) (hwv1alpha1.Listener, error) {
	var names []string
	for _, l := range rs.EffectiveListeners() {
		if name == "" || l.Name == name {
			return l, nil
		}
		names = append(names, l.Name)
	}
	return hwv1alpha1.Listener{}, session.Usagef("ReplicaSet %s has no listener %q; it has %s", rs.Name, name, strings.Join(names, ", "))
}

// describeSecurity returns a remark in parentheses, or "" for plaintext without authentication.
func describeSecurity(l specs.ServedListener) string {
	if !l.TLS && len(l.Authentication) == 0 {
		return ""
	}
	return " (" + session.DescribeSecurity(&hwv1alpha1.ListenerSecurity{TLS: l.TLS, Authentication: l.Authentication}) + ")"
}

// bootstrapOf returns the local addresses of the brokers that serve a listener.
func bootstrapOf(ctx context.Context, k client.Client, local session.LocalCluster, rs *resolved.ReplicaSet, port int32) ([]string, error) {
	pods, err := session.Pods(ctx, k, rs)
	if err != nil {
		return nil, err
	}
	var out []string
	for i := range pods {
		serves := slices.ContainsFunc(specs.ServedListeners(&pods[i]), func(l specs.ServedListener) bool { return l.Port == port })
		if !serves || pods[i].Status.Phase == corev1.PodPending {
			continue
		}
		addr, err := local.PodAddress(ctx, rs.Namespace, pods[i].Name, specs.ListenerPortName(port))
		if err != nil {
			return nil, err
		}
		out = append(out, addr)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("ReplicaSet %s/%s has no running broker pods that serve port %d", rs.Namespace, rs.Name, port)
	}
	slices.Sort(out)
	return out, nil
}
