package v1alpha1_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// valueField is a spec with %s in place of the value under test.
type valueField struct{ kind, spec string }

func quorumField(fields string) valueField {
	return valueField{"ReplicaSet", "replicas: 1, storage: {size: 1Gi}, quorum: {voters: 1, " + fields + "}"}
}

var sizeFields = []valueField{
	{"Partition", partition + "index: 1, retention: {size: %s}"},
	{"ReplicaSet", "replicas: 1, quorum: {voters: 1}, storage: {size: %s}"},
	{"ReplicaSet", replicaSet + ", reassignment: {maxBytesPerSecond: %s}"},
	{"ReplicaSet", replicaSet + ", resources: {requests: {memory: %s}}"},
	{"ReplicaSet", replicaSet + ", resources: {requests: {ephemeral-storage: %s}}"},
	{"ReplicaSet", replicaSet + ", resources: {limits: {memory: %s}}"},
	{"ReplicaSet", replicaSet + ", resources: {limits: {ephemeral-storage: %s}}"},
	quorumField("storage: {size: %s}"),
	quorumField("snapshots: {maxNewRecordBytes: %s}"),
	quorumField("snapshots: {retention: {size: %s}}"),
}

// check submits each of the space-separated values. Invalid ones must be rejected with the remedy.
func (f valueField) check(t *testing.T, valid, invalid, remedy string) {
	t.Helper()
	submit := func(value string) error {
		return api.Create(t.Context(), object(t, f.kind, "value", fmt.Sprintf(f.spec, value)), client.DryRunAll)
	}
	for value := range strings.FieldsSeq(valid) {
		if err := submit(value); err != nil {
			t.Errorf("%s in %s: %v", value, f.spec, err)
		}
	}
	for value := range strings.FieldsSeq(invalid) {
		err := submit(value)
		if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), remedy) || strings.Contains(err.Error(), "evaluating rule") {
			t.Errorf("%s in %s: got %v, want a rejection with %q", value, f.spec, err, remedy)
		}
	}
}

func TestMistypedSizesAreRejectedWithTheRemedy(t *testing.T) {
	for _, field := range sizeFields {
		// Go clients serialize 0.1Gi as 107374182400m.
		field.check(t, "500Mi 500M 1G 0.1Gi 107374182400m 10485760 '10485760' '1e9'",
			"500m 5000m 2048000m 500u 500 '0.5' -1 -1Gi 10GB 10GiB 10g 10gi 500K '1,5Gi' 1.2.3Gi 100E '1e1.5' '1e-9999' ''", "write a size like")
	}
}

func TestANegativeRebalanceBudgetIsRejected(t *testing.T) {
	valueField{"ReplicaSet", replicaSet + ", rebalance: {automatic: {maxBytesPerDay: %s}}"}.check(t, "0 1000 500Gi", "-1", "write a size like")
}

func TestResourcesAllowZeroAndMillicores(t *testing.T) {
	for _, list := range []string{"requests", "limits"} {
		valueField{"ReplicaSet", replicaSet + ", resources: {" + list + ": {cpu: %s, memory: 0, ephemeral-storage: '0'}}"}.
			check(t, "0 500m 2 '0.5'", "500M 1Gi -1 '1e1.5' '1e-9999'", "like 500m or 2")
	}
}

func TestDivisorIsOneUnit(t *testing.T) {
	valueField{"ReplicaSet", replicaSet + ", pods: {env: [{name: A, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: %s}}}]}"}.
		check(t, "0 1 '0' '1' 1m 1k 1M 1G 1T 1P 1E 1Ki 1Mi 1Gi 1Ti 1Pi 1Ei", "2 -1 '2' '01' 1K 1ki 1u 0m 2Mi 1MB ''", "divisor must be")
}

func TestDurationsAllowDays(t *testing.T) {
	const malformed, remedy = "'' '60' '-1' 0d 1.5d 1h1d 7D 7days 1w 1M P7D 100000d ", "write a duration like"
	valueField{"Partition", partition + "index: 1, retention: {time: %s}"}.check(t, "1s 1.5h 7d 1d12h 99999d", malformed, remedy)
	quorumField("snapshots: {maxInterval: %s}").check(t, "7d 6d24h 168h", malformed+"8d 7d1s", remedy)
	quorumField("snapshots: {retention: {age: %s}}").check(t, "1m 365d", malformed+"366d 364d25h", remedy)
	for _, field := range []string{"maxTimeout", "idExpiration"} {
		valueField{"ReplicaSet", replicaSet + ", transactions: {" + field + ": %s}"}.check(t, "1s 1h 7d 596h 24d20h", malformed+"999ms 24d21h 25d", remedy)
	}
	valueField{"ReplicaSet", replicaSet + ", defaults: {replicaLagTimeMax: %s}"}.check(t, "500ms 1h", malformed+"1d", remedy)
}

func TestTransactionVersionCannotBeLowered(t *testing.T) {
	valueField{"ReplicaSet", replicaSet + ", transactions: {version: %s}"}.check(t, "2", "-1 0 1 3", "must be 2")
}

func TestDurationParse(t *testing.T) {
	for text, want := range map[hwv1alpha1.Duration]time.Duration{"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "1.5h": 90 * time.Minute} {
		if got, err := text.Parse(); err != nil || got != want {
			t.Errorf("%s: got %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []hwv1alpha1.Duration{"", "d", "-1d", "1.5d", "1h1d", "1d1", "99999d999999h"} {
		if got, err := text.Parse(); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}

func TestEveryAdmittedConfigValueDecodes(t *testing.T) {
	p := &hwv1alpha1.Partition{}
	p.Namespace, p.Name = "default", "config-values"
	if err := api.Create(t.Context(), object(t, "Partition", p.Name, partition+"index: 1")); err != nil {
		t.Fatal(err)
	}
	for given, want := range map[string]hwv1alpha1.ConfigValue{
		`"compact"`: "compact", `-1`: "-1", `0.05`: "0.05", `true`: "true", `6.048e+08`: "604800000", `2.0`: "2",
		`9223372036854776000`: "9223372036854775807", `9.223372036854776e+18`: "9223372036854775807", `9223372036854775806`: "9223372036854775806",
		`9223372036854775807`: "9223372036854775807", `["compact","delete"]`: "compact,delete", `{"ms":1}`: `{"ms":1}`, `[1,[]]`: "[1,[]]",
	} {
		patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"config":{"key":`+given+`}}}`))
		if err := api.Patch(t.Context(), p, patch); err != nil || p.Spec.Config["key"] != want {
			t.Errorf("%s: got %q, %v, want %q", given, p.Spec.Config["key"], err, want)
		}
	}
}

// storeUnvalidated creates an object while its CRD has no schema, as if an older schema had admitted it.
func storeUnvalidated(t *testing.T, plural string, stored *unstructured.Unstructured) {
	t.Helper()
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	if err := api.Get(t.Context(), client.ObjectKey{Name: plural + "." + hwv1alpha1.GroupVersion.Group}, crd); err != nil {
		t.Fatal(err)
	}
	probe := stored.DeepCopy()
	await := func(condition func() bool) {
		t.Helper()
		if err := wait.PollUntilContextTimeout(t.Context(), 20*time.Millisecond, time.Minute, true,
			func(context.Context) (bool, error) { return condition(), nil }); err != nil {
			t.Fatal(err)
		}
	}
	relaxed := crd.DeepCopy()
	const dropSchema = `[{"op":"replace","path":"/spec/versions/0/schema/openAPIV3Schema","value":{"type":"object","x-kubernetes-preserve-unknown-fields":true}},
		{"op":"add","path":"/spec/versions/0/selectableFields","value":[]}]`
	if err := api.Patch(t.Context(), relaxed, client.RawPatch(types.JSONPatchType, []byte(dropSchema))); err != nil {
		t.Fatal(err)
	}
	await(func() bool { return api.Create(t.Context(), stored) == nil })
	crd.SetResourceVersion(relaxed.GetResourceVersion())
	if err := api.Update(t.Context(), crd); err != nil {
		t.Fatal(err)
	}
	await(func() bool { return apierrors.IsInvalid(api.Create(t.Context(), probe, client.DryRunAll)) })
}

func TestStoredInvalidSizesDoNotBlockUpdatesOrDeletion(t *testing.T) {
	for _, c := range []struct {
		plural, kind, spec, edit string
		typed                    client.Object
	}{
		{"partitions", "Partition", partition + "index: 1, retention: {size: 500m}", `{"retention":{"time":"7d"}}`, &hwv1alpha1.Partition{}},
		{
			"hwreplicasets", "ReplicaSet",
			"replicas: 1, quorum: {voters: 1, storage: {size: 10}}, storage: {size: 500m}, resources: {requests: {memory: 512m}, limits: {cpu: 5M}}",
			`{"replicas":2}`, &hwv1alpha1.ReplicaSet{},
		},
		{
			"hwreplicasets", "ReplicaSet",
			replicaSet + ", tieredStorage: {provider: S3, bucket: a--x-s3, prefix: a, restore: {from: {bucket: b--x-s3}}}",
			`{"tieredStorage":{"deletionDelay":"2h"}}`, &hwv1alpha1.ReplicaSet{},
		},
	} {
		t.Run(c.kind, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			merge := func(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }
			stored := object(t, c.kind, "stored", c.spec)
			stored.SetFinalizers([]string{"example.com/hold"})
			storeUnvalidated(t, c.plural, stored)
			key := client.ObjectKeyFromObject(stored)

			must(api.Get(t.Context(), key, c.typed))
			must(api.Status().Patch(t.Context(), c.typed, merge(`{"status":{"observedGeneration":1}}`)))
			must(api.Patch(t.Context(), c.typed, merge(`{"spec":`+c.edit+`}`)))
			must(api.Delete(t.Context(), c.typed))
			must(api.Patch(t.Context(), c.typed, merge(`{"metadata":{"finalizers":null}}`)))
			if err := api.Get(t.Context(), key, c.typed); !apierrors.IsNotFound(err) {
				t.Errorf("got %v after deletion, want NotFound", err)
			}
		})
	}
}
