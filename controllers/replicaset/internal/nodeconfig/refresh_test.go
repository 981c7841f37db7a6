package nodeconfig

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestOnlyPodsThatNeedAChangePromptlyAreRefreshed(t *testing.T) {
	g, snap, server := NewWithT(t), fixture.Healthy(), fake.NewClientBuilder().Build()
	snap.Pods[1].Spec.Containers = []corev1.Container{{Name: specs.ContainerName, Command: []string{"--client-listener=name=EXTERNAL,mechanism=OAUTHBEARER"}}}
	for id, pod := range snap.Pods {
		pod.Name = specs.PodName(snap.RS, id)
		g.Expect(server.Create(t.Context(), pod)).To(Succeed())
	}
	config, err := specs.ConfigMap(snap.RS, snap.ClusterID, nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(server.Create(t.Context(), config)).To(Succeed())

	refreshedBy := func(file, content string) (ids []int32) {
		config.Data[file] = content
		g.Expect(server.Update(t.Context(), config)).To(Succeed())
		g.Expect(RefreshPods(t.Context(), fixture.API(snap.RS, server, server), snap)).To(Succeed())
		for id, before := range snap.Pods {
			snap.Pods[id] = &corev1.Pod{}
			g.Expect(server.Get(t.Context(), client.ObjectKeyFromObject(before), snap.Pods[id])).To(Succeed())
			if snap.Pods[id].ResourceVersion != before.ResourceVersion {
				ids = append(ids, id)
			}
		}
		return ids
	}
	g.Expect(refreshedBy(specs.ServiceAccountKeysFile, "old")).To(Equal([]int32{1}))
	g.Expect(refreshedBy("node.yaml", "{}")).To(BeEmpty())
	g.Expect(refreshedBy(specs.ServiceAccountKeysFile, "new")).To(Equal([]int32{1}))
	for _, settings := range []string{"reassignment: {maxBytesPerSecond: 1024}", "reassignment: {maxBytesPerSecond: 2048}", "{}"} {
		g.Expect(refreshedBy("node.yaml", settings)).To(ConsistOf(snap.BrokerIDs()), settings)
	}
}
