package main

import (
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

func bootstrapCommand(dir *string) *cobra.Command {
	var namespace, listener string
	cmd := &cobra.Command{
		Use:   "bootstrap REPLICASET",
		Short: "Print the bootstrap servers for local Kafka clients",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			remote := localkube.Connect(*dir)
			config, namespace, err := loadContext(remote.Kubeconfig(), namespace)
			if err != nil {
				return fmt.Errorf("no local cluster in %s: %w", *dir, err)
			}
			scheme := runtime.NewScheme()
			if err := errors.Join(corev1.AddToScheme(scheme), hwv1alpha1.AddToScheme(scheme)); err != nil {
				return err
			}
			k, err := client.New(config, client.Options{Scheme: scheme})
			if err != nil {
				return err
			}
			rs := &hwv1alpha1.ReplicaSet{}
			if err := k.Get(cmd.Context(), client.ObjectKey{Namespace: namespace, Name: args[0]}, rs); err != nil {
				return err
			}
			l, err := listenerNamed(rs, listener)
			if err != nil {
				return err
			}
			addresses, err := bootstrapOf(cmd.Context(), k, remote, rs, l.Port)
			if err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), strings.Join(addresses, ","))
			if l.TLS {
				fmt.Fprintf(cmd.ErrOrStderr(), "Listener %s%s. The certificates lack these addresses: verify only the CA, with ssl.endpoint.identification.algorithm empty (Java) or none (librdkafka).\n",
					l.Name, describeSecurity(specs.Served(l)))
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "namespace of the ReplicaSet (default: the context's)")
	cmd.Flags().StringVar(&listener, "listener", "", "name of the listener (default: the first)")
	return cmd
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

func listenerNamed(rs *hwv1alpha1.ReplicaSet, name string) (hwv1alpha1.Listener, error) {
	var names []string
	for _, l := range specs.Listeners(rs) {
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
func bootstrapOf(ctx context.Context, k client.Client, local session.LocalCluster, rs *hwv1alpha1.ReplicaSet, port int32) ([]string, error) {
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
