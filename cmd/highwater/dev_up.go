package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/localkube/kubelet"
	"github.com/highwater-io/highwater/internal/procs"
)

type upOptions struct {
	dir, bin, config, audit string
	nodes                   int
	addresses               string
	noOperator, noProxies   bool
	maxBackoff              time.Duration
	apply                   []string
	operatorArgs            []string
}

func upCommand(dir *string) *cobra.Command {
	var o upOptions
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the local cluster and run until interrupted",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.dir = *dir
			return up(cmd.Context(), o, cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.bin, "bin-dir", "", "directory with highwater-node and highwater-operator; defaults to the directory of this executable")
	f.StringVar(&o.config, "config", "", "kustomize directory to install; defaults to the embedded manifests")
	f.StringVar(&o.audit, "audit-log", "", "file for the API server's audit log")
	f.IntVar(&o.nodes, "nodes", 3, "number of Kubernetes Nodes")
	f.StringVar(&o.addresses, "address-mode", "", "pod addressing: own (one 127.x.y.z per pod) or shared (127.0.0.1 with mapped ports); defaults to own if supported")
	f.BoolVar(&o.noOperator, "no-operator", false, "install the CRDs and RBAC without starting the operator")
	f.BoolVar(&o.noProxies, "no-fault-proxies", false, "connect pods directly, which disables highwater dev fault")
	f.DurationVar(&o.maxBackoff, "max-restart-backoff", time.Minute, "maximum delay before a crashing container is restarted")
	f.StringArrayVarP(&o.apply, "filename", "f", nil, "manifests to apply after the operator starts")
	f.StringArrayVar(&o.operatorArgs, "operator-arg", nil, "additional argument for the operator, such as --log-level=debug")
	return cmd
}

func up(ctx context.Context, o upOptions, out io.Writer) (err error) {
	if o.bin == "" {
		self, err := os.Executable()
		if err == nil {
			self, err = filepath.EvalSymlinks(self) // On macOS, Executable returns the link that was started.
		}
		if err != nil {
			return fmt.Errorf("locate this executable: %w (use --bin-dir)", err)
		}
		o.bin = filepath.Dir(self)
	}
	if o.bin, err = filepath.Abs(o.bin); err != nil {
		return err
	}
	needed := []string{"highwater-node"}
	if !o.noOperator {
		needed = append(needed, "highwater-operator")
	}
	for _, name := range needed {
		if _, err := os.Stat(filepath.Join(o.bin, name)); err != nil {
			return fmt.Errorf("%w: build it (make build) or set --bin-dir", err)
		}
	}
	if !procs.ChildrenEndWithParent {
		fmt.Fprintln(out, "child processes outlive their parent on this OS: if this process is killed, run highwater dev down")
	}
	log, err := runtimeLog(o.dir)
	if err != nil {
		return err
	}
	defer log.Close()
	logger := logr.FromSlogHandler(slog.NewTextHandler(log, nil))
	ctrllog.SetLogger(logger)
	klog.SetLogger(logger)

	cluster, err := localkube.Start(ctx, localkube.Options{
		Dir: o.dir, Nodes: o.nodes, AddressMode: kubelet.AddressMode(o.addresses), AuditLog: o.audit, DirectPeers: o.noProxies,
		Backoff: kubelet.Backoff{Max: o.maxBackoff},
		Images:  kubelet.Images{kubelet.AnyImage: {Dir: o.bin}}, Progress: out, Log: logger,
	})
	if err != nil {
		return err
	}
	defer func() {
		fmt.Fprintln(out, "stopping")
		cluster.Stop()
	}()
	operator, err := localkube.Install(ctx, cluster, localkube.InstallOptions{BinDir: o.bin, Kustomization: o.config, OperatorArgs: o.operatorArgs})
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "installed the CRDs, RBAC and namespace", operator.Namespace)
	if !o.noOperator {
		if _, err := cluster.StartChild(ctx, operator); err != nil {
			return fmt.Errorf("start the operator: %w", err)
		}
		fmt.Fprintf(out, "operator runs as ServiceAccount %s/%s; log: %s\n", operator.Namespace, operator.ServiceAccount,
			filepath.Join(cluster.Dir(), "logs", operator.Name+".log"))
	}
	for _, file := range o.apply {
		said, err := localkube.Kubectl(ctx, cluster, nil, "apply", "-f", file)
		if err != nil {
			return err
		}
		fmt.Fprint(out, said)
	}
	fmt.Fprintf(out, "\nThe local cluster is up; Ctrl-C stops it and keeps its state in %s.\n"+
		"  export KUBECONFIG=%s\n  kubectl apply -f config/samples/ -f config/samples/topics/\n  %s dev bootstrap logs --config client   # once it is Ready\n"+
		"To try tiered storage with a directory as the bucket, apply config/samples/tiered/ instead.\n"+
		"Without kubectl, '%[3]s dev env' prints the settings that put one on your PATH.\n\n",
		cluster.Dir(), cluster.Kubeconfig(), os.Args[0])
	return watch(ctx, cluster, out)
}

func runtimeLog(dir string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Join(dir, "logs"), 0o755); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}
	return os.OpenFile(filepath.Join(dir, "logs", "runtime.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

// watch stays until the end and says where clients connect to whenever that changes.
func watch(ctx context.Context, cluster *localkube.Cluster, out io.Writer) error {
	k, err := kubernetes.NewForConfig(cluster.Config())
	if err != nil {
		return err
	}
	said := map[string]string{}
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-cluster.Done():
			return errors.New("the API server exited; see " + filepath.Join(cluster.Dir(), "logs", "kube-apiserver.log"))
		case <-tick.C:
		}
		now, err := clientAddresses(ctx, k, cluster)
		if err != nil {
			continue // the API server is slow or stopped: the next round
		}
		for name, addresses := range now {
			if said[name] != addresses {
				fmt.Fprintf(out, "clients of ReplicaSet %s connect to %s\n", name, addresses)
			}
		}
		said = now
	}
}

func clientAddresses(ctx context.Context, k kubernetes.Interface, cluster *localkube.Cluster) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	pods, err := k.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: nameLabel + "=" + productName})
	if err != nil {
		return nil, err
	}
	found := map[string][]string{}
	for i := range pods.Items {
		pod := &pods.Items[i]
		for _, l := range specs.ServedListeners(pod) {
			if addr, ok := cluster.PodAddress(pod.Namespace, pod.Name, specs.ListenerPortName(l.Port)); ok && pod.DeletionTimestamp == nil {
				name := pod.Namespace + "/" + pod.Labels[instanceLabel]
				if l.Port != specs.PortExternal {
					name += fmt.Sprintf(" on port %d", l.Port)
				}
				name += describeSecurity(l)
				found[name] = append(found[name], addr)
			}
		}
	}
	out := map[string]string{}
	for name, addresses := range found {
		out[name] = strings.Join(addresses, ",")
	}
	return out, nil
}
