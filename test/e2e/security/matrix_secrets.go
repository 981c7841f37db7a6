package security

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// spellings returns the forms in which a program is likely to print a secret.
func spellings(secret []byte) []string {
	quoted := fmt.Sprintf("%q", secret)
	// Base64 ends in a group that depends on what follows.
	return []string{quoted[1 : len(quoted)-1], hex.EncodeToString(secret), strings.Trim(fmt.Sprintf("%d", secret), "[]"), base64.StdEncoding.EncodeToString(secret[:len(secret)/3*3])}
}

// secrets returns the text that must not appear, by its origin.
func (m *matrix) secrets(ctx context.Context) map[string][]string {
	secrets := map[string][]string{"any PEM key": {"PRIVATE KEY-----"}}
	for origin, secret := range m.presented {
		secrets[origin] = spellings(secret)
	}
	var list corev1.SecretList
	Expect(m.Client.List(ctx, &list, client.InNamespace(m.Namespace))).To(Succeed())
	for _, secret := range list.Items {
		if password := secret.Data[hwv1alpha1.UserKeyPassword]; password != nil {
			secrets["the password in "+secret.Name] = spellings(password)
		}
		if text := secret.Data[corev1.TLSPrivateKeyKey]; text != nil {
			block, _ := pem.Decode(text)
			key := fw.Must(x509.ParsePKCS8PrivateKey(block.Bytes)).(*ecdsa.PrivateKey)
			secondLine := strings.Split(string(text), "\n")[2] // The first line starts alike in all keys.
			secrets["the key in "+secret.Name] = append(spellings(fw.Must(key.Bytes())), append(spellings(text)[1:], secondLine)...)
		}
	}
	Expect(secrets).To(And(HaveKey("the password in "+superUser), HaveKey("the key in "+specs.ClusterCASecretName(m.ReplicaSet(ctx)))))
	return secrets
}

// expectNoLeak searches everything that can be read without permission to read Secrets.
func (m *matrix) expectNoLeak(ctx context.Context) {
	const kinds = "events.events.k8s.io,hwreplicasets,partitions,topics,hwusers,mirrors,pods,configmaps,services"
	public := map[string]string{"objects and events": fw.Must(m.Kubectl(ctx, "get", kinds, "--namespace", m.Namespace, "--output", "json"))}
	state := os.DirFS(m.Local.Dir())
	for _, dir := range []string{"logs", "pods"} {
		Expect(fs.WalkDir(state, dir, func(path string, _ fs.DirEntry, err error) error {
			if err == nil && filepath.Ext(path) == ".log" && (dir == "logs" || strings.Contains(path, "/containers/")) {
				public[path] = string(fw.Must(fs.ReadFile(state, path)))
			}
			return err
		})).To(Succeed())
	}
	read := slices.DeleteFunc(slices.Sorted(maps.Keys(public)), func(place string) bool { return public[place] == "" })
	Expect(read).To(ContainElement("logs/operator.log"))
	for _, pod := range m.NodePods(ctx) {
		Expect(read).To(ContainElement(And(HavePrefix("pods/"), ContainSubstring(pod.Name))))
		public["the metrics of "+pod.Name] = fw.Must(m.Local.Pods.Metrics(ctx, pod.Name))
	}

	var leaks []string
	for origin, texts := range m.secrets(ctx) {
		for place, content := range public {
			for _, text := range texts {
				if strings.Contains(content, text) {
					leaks = append(leaks, origin+" appears in "+place)
				}
			}
		}
	}
	Expect(leaks).To(BeEmpty())
}

func (m *matrix) expectPodsWithoutCredentials(ctx context.Context) {
	rs := m.ReplicaSet(ctx)
	for id, pod := range m.NodePods(ctx) {
		Expect(pod.Spec.AutomountServiceAccountToken).To(HaveValue(BeFalse()), pod.Name)
		own := specs.NodeSecretName(rs, id)
		var mounted []string
		for _, volume := range pod.Spec.Volumes {
			if volume.Secret != nil {
				mounted = append(mounted, volume.Secret.SecretName)
			}
			if volume.Projected != nil {
				Expect(volume.Projected.Sources).To(HaveEach(And(HaveField("ServiceAccountToken", BeNil()), HaveField("Secret", BeNil()))), pod.Name)
			}
		}
		want := []string{own}
		if specs.RoleOf(omission.InForce(rs), id).HoldsData() {
			want = append(want, specs.MirrorsSecret(omission.InForce(rs), nil).Name)
		}
		Expect(mounted).To(ConsistOf(want), pod.Name)
		// The node's Secret has one private key, which belongs to the node's certificate.
		keys := 0
		for _, content := range readSecret(ctx, m.Cluster, own).Data {
			keys += strings.Count(string(content), "BEGIN PRIVATE KEY")
		}
		Expect(keys).To(Equal(1), own)
		Expect(m.certificate(ctx, own).Leaf.IsCA).To(BeFalse())
	}
}
