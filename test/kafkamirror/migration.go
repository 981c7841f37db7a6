package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
)

// migration is one run. Its steps depend on the earlier ones.
type migration struct {
	*devcluster.Proof
	source    *kafka
	mirror    *hwv1alpha1.Mirror
	producers *producers
	groups    []*group
}

func (m *migration) migrate(ctx context.Context) error {
	defer func() { m.producers.abort() }()
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"start Apache Kafka (" + m.source.version + ")", m.source.start},
		{"create the topics", m.source.createTopics},
		{"write until Kafka has compacted, and let the groups read a part", m.populate},
		{"create a Mirror with TLS and SASL", m.createMirror},
		{"wait until it has caught up", m.awaitCaughtUp},
		{"kill each broker on both sides, and the operator", m.kill},
		{"request a promotion, which must wait for the producers", m.requestPromotion},
		{"stop the producers, and kill the operator during the promotion", m.promote},
		{"compare every offset", m.compare},
		{"resume the groups", m.resume},
		{"produce to the promoted topics", m.continueWriting},
	} {
		m.Say("%s", step.name)
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

func (m *migration) populate(ctx context.Context) (err error) {
	// A new Kafka 3.0 cluster can fail InitProducerId with UNKNOWN_SERVER_ERROR, which clients do not retry.
	if err := m.Eventually(ctx, patience, func(context.Context) error {
		if m.producers, err = startProducers(ctx, m.source.seeds); err != nil {
			m.producers.abort()
		}
		return err
	}); err != nil {
		return err
	}
	if err := m.Eventually(ctx, patience, m.source.isCompacted); err != nil {
		return err
	}
	return errors.Join(m.source.deleteFirstRecords(ctx), m.readSome(ctx))
}

func (m *migration) readSome(ctx context.Context) error {
	for _, g := range m.groups {
		if err := g.read(ctx, m.source.seeds, 50); err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) createMirror(ctx context.Context) error {
	meta := metav1.ObjectMeta{Namespace: devcluster.Namespace, Name: "from-kafka"}
	m.mirror = &hwv1alpha1.Mirror{ObjectMeta: meta, Spec: hwv1alpha1.MirrorSpec{
		ReplicaSetRef: hwv1alpha1.LocalReplicaSetReference{Name: devcluster.SampleReplicaSet},
		Topics:        hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{".*"}},
		Source: hwv1alpha1.MirrorSource{
			BootstrapServers: m.source.secured,
			TLS:              &hwv1alpha1.MirrorTLS{CA: &hwv1alpha1.MirrorCA{SecretReference: hwv1alpha1.SecretReference{Name: "from-kafka"}}},
			SASL:             &hwv1alpha1.MirrorSASL{Mechanism: "Plain", Username: mirrorUser, PasswordSecretRef: hwv1alpha1.PasswordSecretReference{Name: "from-kafka"}},
		},
	}}
	meta.Labels = map[string]string{hwv1alpha1.MirrorSourceLabel: "true"}
	secret := &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"ca.crt": m.source.ca, "password": []byte(password)}}
	return errors.Join(m.Client.Create(ctx, secret), m.Client.Create(ctx, m.mirror))
}

func (m *migration) awaitCaughtUp(ctx context.Context) error {
	return m.await(ctx, hwv1alpha1.MirrorCaughtUp, metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp)
}

func (m *migration) await(ctx context.Context, condition string, status metav1.ConditionStatus, reason string) error {
	want := highwatertest.HaveCondition(condition, status).WithReason(reason)
	return m.Eventually(ctx, patience, func(ctx context.Context) error {
		if err := m.Client.Get(ctx, client.ObjectKeyFromObject(m.mirror), m.mirror); err != nil {
			return err
		}
		if matches, err := want.Match(m.mirror); !matches {
			return errors.Join(err, errors.New(want.FailureMessage(m.mirror)))
		}
		return nil
	})
}

// killLocal kills a pod's process or the operator, which the local cluster restarts.
func (m *migration) killLocal(ctx context.Context, name string) error {
	return m.Eventually(ctx, patience, func(context.Context) error {
		_, err := localkube.Signal(m.Dir, name, localkube.Kill)
		return err
	})
}

func (m *migration) kill(ctx context.Context) error {
	for i, node := range m.source.nodes {
		node.Crash()
		if err := errors.Join(m.killLocal(ctx, devcluster.SamplePod(int32(i))), m.killLocal(ctx, "operator"), node.Start()); err != nil {
			return err
		}
		if err := errors.Join(m.source.awaitHealthy(ctx), m.WaitHealthy(ctx, patience), m.readSome(ctx)); err != nil {
			return err
		}
	}
	return m.awaitCaughtUp(ctx)
}

func (m *migration) requestPromotion(ctx context.Context) error {
	before := m.mirror.DeepCopy()
	m.mirror.Spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: hwv1alpha1.PromotionPlanned}
	if err := m.Client.Patch(ctx, m.mirror, client.MergeFrom(before)); err != nil {
		return err
	}
	if err := m.Wait(ctx, 20*time.Second); err != nil { // Twice the quiet period.
		return err
	}
	if err := m.await(ctx, hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonPromoting); err != nil || m.mirror.Status.PromotedTopics == 0 {
		return err
	}
	return fmt.Errorf("%d topics were promoted while producers wrote", m.mirror.Status.PromotedTopics)
}

func (m *migration) promote(ctx context.Context) error {
	if err := errors.Join(m.readSome(ctx), m.producers.stop(ctx), m.killLocal(ctx, "operator")); err != nil {
		return err
	}
	if err := m.await(ctx, hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromoted); err != nil || len(m.mirror.Status.Gaps) == 0 {
		return err
	}
	return fmt.Errorf("the Mirror reports the gaps %v", m.mirror.Status.Gaps)
}

func (m *migration) compare(ctx context.Context) error {
	seeds, err := m.Bootstrap(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		records, err := compareTopic(ctx, m.source.seeds, seeds, topic)
		if err != nil {
			return err
		}
		m.Say("  %s: %d offsets have the same record", topic, records)
	}
	output, err := exec.CommandContext(ctx, filepath.Join(m.Options.Bin, "highwater"), "mirror", "verify", "--kubeconfig", m.Kubeconfig).CombinedOutput()
	fmt.Printf("%s", output)
	return err
}

func (m *migration) resume(ctx context.Context) error {
	seeds, err := m.Bootstrap(ctx, devcluster.SampleReplicaSet)
	for _, g := range m.groups {
		before := len(g.received)
		if err = errors.Join(err, g.finish(ctx, m.source.seeds, seeds)); err == nil {
			m.Say("  %s: %d records from Kafka and %d from Highwater, each once", g.id, before, len(g.received)-before)
		}
	}
	return err
}

// continueWriting runs the same producers, with the same transactional id, against Highwater.
func (m *migration) continueWriting(ctx context.Context) error {
	seeds, err := m.Bootstrap(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return err
	}
	if m.producers, err = startProducers(ctx, seeds); err != nil {
		return err
	}
	for _, g := range m.groups {
		if err := g.read(ctx, seeds, 50); err != nil {
			return err
		}
	}
	return m.producers.stop(ctx)
}
