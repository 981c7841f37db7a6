package localkube

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/config"
)

func deployment(t *testing.T) *appsv1.Deployment {
	t.Helper()
	manifest, err := config.Manifests.ReadFile("manager/manager.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const crd = "---\nkind: CustomResourceDefinition\n"
	parts, err := splitInstallation([]byte("kind: A\napiVersion: v1\n---\n" + string(manifest) + crd + "---\nkind: B\napiVersion: v1\n"))
	if err != nil || parts.deployment == nil || string(parts.crds) != crd {
		t.Fatalf("%+v, %v", parts, err)
	}
	if got := string(parts.rest); strings.Contains(got, "Deployment") || !strings.Contains(got, "kind: A") || !strings.Contains(got, "kind: B") {
		t.Errorf("the rest is %q", got)
	}
	return parts.deployment
}

func TestOperatorRunsAsItsDeploymentSays(t *testing.T) {
	d := deployment(t)
	spec, err := operatorSpec(d, InstallOptions{BinDir: "/bin-dir", OperatorArgs: []string{"--log-level=debug"}}, "127.1.2.1")
	if err != nil {
		t.Fatal(err)
	}
	if spec.Path != "/bin-dir/highwater-operator" || spec.Namespace != d.Namespace || spec.ServiceAccount != "highwater-operator" {
		t.Errorf("%+v", spec)
	}
	shipped := d.Spec.Template.Spec.Containers[0].Args
	if !slices.Equal(spec.Args[:len(shipped)], shipped) || spec.Args[len(spec.Args)-1] != "--log-level=debug" {
		t.Errorf("arguments %q do not begin with the shipped %q", spec.Args, shipped)
	}
	if !slices.Contains(spec.Args, "--metrics-bind-address=127.1.2.1:8080") {
		t.Errorf("arguments %q bind an address that is not the cluster's", spec.Args)
	}
	if !slices.ContainsFunc(spec.Env, func(v string) bool { return strings.HasPrefix(v, "HIGHWATER_NODE_IMAGE=") }) {
		t.Errorf("environment %q lacks the shipped variable", spec.Env)
	}
	spec, err = operatorSpec(d, InstallOptions{}, "127.0.0.1")
	if err != nil || !slices.Contains(spec.Args, "--metrics-bind-address=0") {
		t.Errorf("on a shared address: %q, %v", spec.Args, err)
	}
	d.Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "X", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{}}}}
	if _, err := operatorSpec(d, InstallOptions{}, "127.0.0.1"); err == nil {
		t.Error("a variable that can't be had was dropped silently")
	}
}
