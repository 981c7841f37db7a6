package localkube

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/config"
)

// operatorName is the operator's name in fault rules, logs and pid files.
const operatorName = "operator"

// InstallOptions configure an installation.
type InstallOptions struct {
	// BinDir contains highwater-operator.
	BinDir string
	// Kustomization is the directory to apply. Defaults to the embedded config/dev.
	Kustomization string
	// OperatorArgs are appended to the Deployment's arguments.
	OperatorArgs []string
}

// Install creates every object of the installation except the Deployment, which the local cluster cannot run. It returns
// a process specification with the Deployment's arguments and ServiceAccount.
func Install(ctx context.Context, cluster *Cluster, o InstallOptions) (ChildSpec, error) {
	dir := o.Kustomization
	if dir == "" {
		temp, err := os.MkdirTemp("", "highwater-config-")
		if err != nil {
			return ChildSpec{}, err
		}
		defer os.RemoveAll(temp)
		if err := os.CopyFS(temp, config.Manifests); err != nil {
			return ChildSpec{}, err
		}
		dir = filepath.Join(temp, "dev")
	} else if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return ChildSpec{}, fmt.Errorf("--config: %w", err)
	}
	rendered, err := Kubectl(ctx, cluster, nil, "kustomize", dir)
	if err != nil {
		return ChildSpec{}, err
	}
	parts, err := splitInstallation([]byte(rendered))
	if err != nil {
		return ChildSpec{}, fmt.Errorf("read the manifests in %s: %w", dir, err)
	}
	if parts.deployment == nil || len(parts.crds) == 0 {
		return ChildSpec{}, fmt.Errorf("the manifests in %s must contain the CRDs and a Deployment for the operator", dir)
	}
	if err := parts.apply(ctx, cluster); err != nil {
		return ChildSpec{}, err
	}
	return operatorSpec(parts.deployment, o, cluster.Host())
}

// installation has the objects of a kustomization. crds and rest are YAML streams.
type installation struct {
	crds, rest []byte
	deployment *appsv1.Deployment
}

// apply establishes the CRDs first. An admission policy whose parameter has an unknown kind stays broken for up to 30 s.
func (in installation) apply(ctx context.Context, cluster *Cluster) error {
	apply := []string{"apply", "--server-side", "--force-conflicts", "-f", "-"}
	if _, err := Kubectl(ctx, cluster, in.crds, apply...); err != nil {
		return err
	}
	if _, err := Kubectl(ctx, cluster, nil, "wait", "--for=condition=Established", "--timeout=60s", "crd", "--all"); err != nil {
		return err
	}
	_, err := Kubectl(ctx, cluster, in.rest, apply...)
	return err
}

func splitInstallation(stream []byte) (in installation, _ error) {
	documents := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(stream)))
	for {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return in, nil
		}
		if err != nil {
			return in, err
		}
		var object unstructured.Unstructured
		if err := sigsyaml.Unmarshal(document, &object.Object); err != nil {
			return in, err
		}
		switch object.GetKind() {
		case "CustomResourceDefinition":
			in.crds = fmt.Appendf(in.crds, "---\n%s", document)
		case "Deployment":
			in.deployment = &appsv1.Deployment{}
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, in.deployment); err != nil {
				return in, err
			}
		default:
			in.rest = fmt.Appendf(in.rest, "---\n%s", document)
		}
	}
}

// operatorSpec turns the Deployment's container into a process. Of its arguments only the addresses that it binds are
// replaced, so that several local clusters can be up: they are of the cluster's own network, or none.
func operatorSpec(d *appsv1.Deployment, o InstallOptions, host string) (ChildSpec, error) {
	pod := d.Spec.Template.Spec
	if len(pod.Containers) != 1 {
		return ChildSpec{}, fmt.Errorf("the Deployment %s has %d containers, want one", d.Name, len(pod.Containers))
	}
	c := pod.Containers[0]
	if len(c.Command) == 0 {
		return ChildSpec{}, fmt.Errorf("the Deployment %s names no command", d.Name)
	}
	args := append(append([]string{}, c.Command[1:]...), c.Args...)
	metrics, health := "0", "0"
	if host != "127.0.0.1" {
		metrics, health = net.JoinHostPort(host, "8080"), net.JoinHostPort(host, "8081")
	}
	args = append(args, "--metrics-bind-address="+metrics, "--health-probe-bind-address="+health,
		"--leader-election-namespace="+d.Namespace)
	spec := ChildSpec{
		Name: operatorName, Path: filepath.Join(o.BinDir, filepath.Base(c.Command[0])), Args: append(args, o.OperatorArgs...),
		Namespace: d.Namespace, ServiceAccount: pod.ServiceAccountName,
	}
	for _, v := range c.Env {
		value, err := literal(v, d)
		if err != nil {
			return ChildSpec{}, err
		}
		spec.Env = append(spec.Env, v.Name+"="+value)
	}
	return spec, nil
}

func literal(v corev1.EnvVar, d *appsv1.Deployment) (string, error) {
	if v.ValueFrom == nil {
		return v.Value, nil
	}
	if f := v.ValueFrom.FieldRef; f != nil && f.FieldPath == "metadata.namespace" {
		return d.Namespace, nil
	}
	return "", fmt.Errorf("the Deployment %s sets variable %s from a source that the local cluster does not support", d.Name, v.Name)
}

// Kubectl runs kubectl as cluster admin and returns what it prints.
func Kubectl(ctx context.Context, cluster *Cluster, stdin []byte, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, cluster.Kubectl(), args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+cluster.Kubeconfig())
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("kubectl %s: %v: %s", args[0], err, bytes.TrimSpace(stderr.Bytes())) //nolint:errorlint // not wrapped: its exit code is not ours
	}
	return stdout.String(), nil
}
