package specs

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestTheNextStageIsAdjacentToEveryPod(t *testing.T) {
	const off, accept, prefer, require = hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept, hwv1alpha1.TLSPrefer, hwv1alpha1.TLSRequire
	type pods = []hwv1alpha1.TLSStage
	for _, c := range []struct {
		existing pods
		want     hwv1alpha1.TLSStage
	}{
		{nil, require},
		{pods{off}, accept},
		{pods{off, accept}, accept},
		{pods{accept}, prefer},
		{pods{prefer, accept}, prefer},
		{pods{prefer}, require},
		{pods{prefer, require}, require},
		{pods{require}, require},
	} {
		if got := NextStage(c.existing); got != c.want {
			t.Errorf("%v: got %s, want %s", c.existing, got, c.want)
		}
	}
}

func TestPodsGetTheFlagsOfTheirStage(t *testing.T) {
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs"}, Spec: hwv1alpha1.ReplicaSetSpec{Replicas: 1}}
	node := Node{Role: hwv1alpha1.RoleData}
	build := func(d Defaults) *corev1.Pod {
		pod, err := d.Pod(rs, node, Identity{})
		if err != nil {
			t.Fatal(err)
		}
		return pod
	}
	rs.Status.TLS = &hwv1alpha1.TLSStatus{Stage: hwv1alpha1.TLSOff}
	plain := build(Defaults{})
	rs.Spec.TLS, rs.Spec.Authorization = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:CN=b,O=$(X)", "User:a"}}
	const common = "--replicaset=shop/logs --tls-dir=/etc/highwater-tls --peer-tls="
	for stage, want := range map[hwv1alpha1.TLSStage]string{
		hwv1alpha1.TLSOff:     "",
		hwv1alpha1.TLSAccept:  common + "accept",
		hwv1alpha1.TLSPrefer:  common + "prefer",
		hwv1alpha1.TLSRequire: common + "require --authorization=enforce --super-user=User:CN=b,O=$$(X) --super-user=User:a",
	} {
		rs.Status.TLS = &hwv1alpha1.TLSStatus{Stage: stage}
		pod := build(Defaults{})
		if got := strings.Join(pod.Spec.Containers[0].Command[len(plain.Spec.Containers[0].Command):], " "); got != want || StageOf(pod) != stage {
			t.Errorf("%s: got the flags %q and the stage %s; want %q", stage, got, StageOf(pod), want)
		}
		if got := UpToDate(rs, node, plain); got != (stage == hwv1alpha1.TLSOff) {
			t.Errorf("%s: a plaintext pod is up to date: %t", stage, got)
		}
	}

	rs.Status.TLS = nil
	secured := build(Defaults{})
	slices.Reverse(rs.Spec.Authorization.SuperUsers)
	rs.Spec.Authorization.Mode, rs.Spec.TLS.CertificateLifetime = hwv1alpha1.AuthorizationEnforce, new(hwv1alpha1.Duration("1d"))
	if !UpToDate(rs, node, secured) {
		t.Error("a change that does not affect the flags restarts the pod")
	}
	for platform, want := range map[bool]int32{false: 0o440, true: 0o444} {
		volumes := build(Defaults{PlatformAssignsIDs: platform}).Spec.Volumes
		if secret := volumes[len(volumes)-1].Secret; secret.SecretName != "logs-0-tls" || *secret.DefaultMode != want {
			t.Errorf("platform assigns IDs=%t: got the volume %+v, want the mode %o", platform, secret, want)
		}
	}
}
