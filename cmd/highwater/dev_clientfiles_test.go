package main

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestClientFilesOfATenantsUser(t *testing.T) {
	g, scheme := NewWithT(t), runtime.NewScheme()
	g.Expect(corev1.AddToScheme(scheme)).To(Succeed())
	g.Expect(hwv1alpha1.AddToScheme(scheme)).To(Succeed())
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	name := metav1.ObjectMeta{Namespace: "shop", Name: "app"}
	u := &hwv1alpha1.User{ObjectMeta: name, Status: hwv1alpha1.UserStatus{SecretName: "app", Listener: "tls"}}
	u.Spec.ReplicaSetRef.Namespace, u.Spec.ReplicaSetRef.Name = "kafka", "logs"
	k := fake.NewClientBuilder().WithScheme(scheme).WithObjects(u, &corev1.Secret{ObjectMeta: name, Data: clientFiles{"password": []byte("secret")}}).Build()

	files, listener, err := readUserFiles(t.Context(), k, rs, "shop/app")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(files).To(HaveKeyWithValue("password", []byte("secret")))
	g.Expect(listener).To(Equal("tls"))

	rs.Namespace = "other"
	_, _, err = readUserFiles(t.Context(), k, rs, "shop/app")
	g.Expect(err).To(MatchError(ContainSubstring("belongs to ReplicaSet kafka/logs, not to other/logs")))
}

func TestClientFilesArePrivateAndWorkFromAnyDirectory(t *testing.T) {
	g, dir := NewWithT(t), t.TempDir()
	path := filepath.Join(dir, "kcat.conf")
	g.Expect(os.WriteFile(path, nil, 0o644)).To(Succeed())
	g.Expect(writeClientFiles(dir, "127.0.0.1:1", clientFiles{
		"bootstrap.servers": []byte("logs:9096"), "kcat.conf": []byte("bootstrap.servers=logs:9096\nssl.ca.location=ca.crt\n"),
	})).To(Succeed())
	g.Expect(os.ReadFile(path)).To(BeEquivalentTo("bootstrap.servers=127.0.0.1:1\nssl.ca.location=" + filepath.Join(dir, "ca.crt") + "\n"))
	g.Expect(os.Stat(path)).To(HaveField("Mode()", os.FileMode(0o600)))
}
