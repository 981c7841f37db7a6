package v1alpha1_test

import (
	"reflect"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func init() {
	add := func(kind string, more ...row) {
		for _, r := range more {
			r.kind, r.rule = kind, "tiered storage: "+r.rule
			rows = append(rows, r)
		}
	}
	tiered := func(fields string) string { return replicaSet + ", tieredStorage: {" + fields + "}" }
	const s3, azure = "provider: S3, bucket: acme, prefix: kafka/a", "provider: Azure, account: acme, bucket: logs, prefix: a"
	from := func(fields string) string { return tiered(s3 + ", restore: {from: {" + fields + "}}") }
	erase := func(entry string) string { return tiered(s3 + ", backup: {erase: [" + entry + "]}") }
	at := func(time string) string { return tiered(s3 + ", restore: {from: {prefix: old}, at: '" + time + "'}") }
	const imported, tooLate = "restore: {from: {" + s3 + "}, backupTime: '2026-01-31T11:00:00Z'", "restore.at is immutable"
	const importedPoint, noon = imported + ", restorePoint: '2026-01-31T11:00:00Z'}", "2026-01-31T12:00:00Z"
	const before = "before: '2026-01-31T12:00:00Z'"
	const owned, moved, sameSource = "bucket: {" + s3 + "}", "cannot be removed", "never writes to its source"
	add(hwv1alpha1.KindReplicaSet,
		row{rule: "all of S3", spec: tiered(s3 + ", endpoint: 'https://s3.example:9000/x', region: eu-1, pathStyle: true, credentialsSecretRef: {name: s}, backup: {interval: 1d}, deletionDelay: 30d")},
		row{rule: "GCS", spec: tiered("provider: GCS, bucket: acme, prefix: a, backup: {}")},
		row{rule: "Azure", spec: tiered(azure)},
		row{rule: "a directory", spec: tiered("provider: Directory, bucket: claim, prefix: a")},
		row{rule: "a directory is no path", spec: tiered("provider: Directory, bucket: /etc, prefix: a"), wantError: "tieredStorage.bucket"},
		row{rule: "a directory has no credentials", spec: tiered("provider: Directory, bucket: a, prefix: a, credentialsSecretRef: {name: s}"), wantError: "name of a PVC"},
		row{rule: "a prefix is required", spec: tiered("provider: S3, bucket: acme"), wantError: "prefix: Required"},
		row{rule: "a prefix stays inside", spec: tiered("provider: S3, bucket: acme, prefix: a/../b"), wantError: "tieredStorage.prefix"},
		row{rule: "a prefix has one spelling", spec: tiered("provider: S3, bucket: acme, prefix: a/"), wantError: "tieredStorage.prefix"},
		row{rule: "S3 Express is not supported", spec: tiered("provider: S3, bucket: a--use1-az4--x-s3, prefix: a"), wantError: "general purpose bucket"},
		row{rule: "nor its access points", spec: tiered("provider: S3, bucket: a--use1-az4--xa-s3, prefix: a"), wantError: "general purpose bucket"},
		row{rule: "nor as a source", spec: from("bucket: a--use1-az4--x-s3"), wantError: "general purpose bucket"},
		row{rule: "Azure needs an account", spec: tiered("provider: Azure, bucket: logs, prefix: a"), wantError: "account is required"},
		row{rule: "S3 has no account", spec: tiered(s3 + ", account: acme"), wantError: "applies to no other"},
		row{rule: "Azure has no region", spec: tiered(azure + ", region: eu"), wantError: "only to the provider S3"},
		row{rule: "an endpoint has no password", spec: tiered(s3 + ", endpoint: 'https://a:b@s3.example'"), wantError: "tieredStorage.endpoint"},
		row{rule: "an endpoint has no variable", spec: tiered(s3 + ", endpoint: 'https://s3.example/$(KEY)'"), wantError: "tieredStorage.endpoint"},
		row{rule: "the interval is at least 1s", spec: tiered(s3 + ", backup: {interval: 500ms}"), wantError: "between 1s and 1d"},
		row{rule: "the interval is at most 1d", spec: tiered(s3 + ", backup: {interval: 1d1s}"), wantError: "between 1s and 1d"},
		row{rule: "restore points", spec: tiered(s3 + ", backup: {keep: 365d, requestedAt: '2026-01-31T12:00:00Z'}")},
		row{rule: "no restore points", spec: tiered(s3 + ", backup: {keep: None}")},
		row{rule: "keep is at least 1m", spec: tiered(s3 + ", backup: {keep: 59s}"), wantError: "between 1m and 365d"},
		row{rule: "keep is at most 365d", spec: tiered(s3 + ", backup: {keep: 365d1s}"), wantError: "between 1m and 365d"},
		row{rule: "a request is a time", spec: tiered(s3 + ", backup: {keep: 1m, requestedAt: now}"), wantError: "backup.requestedAt"},
		row{rule: "an erasure", spec: erase("{topic: _orders, " + before + "}")},
		row{rule: "an erasure has a time", spec: erase("{topic: orders}"), wantError: "before: Required"},
		row{rule: "no internal topic is erased", spec: erase("{topic: __consumer_offsets, " + before + "}"), wantError: "erase[0].topic"},
		row{rule: "the delay fits a duration", spec: tiered(s3 + ", deletionDelay: 99999d"), wantError: "between 1s and 3650d"},
		row{rule: "no variable replaces the field", spec: replicaSet + ", pods: {env: [{name: HIGHWATER_TIERED_STORAGE, value: x}]}", wantError: "reserved"},

		row{rule: "is added", spec: replicaSet, updated: tiered(s3)},
		row{rule: "a typo is corrected", spec: tiered(s3), updated: tiered(azure)},
		row{rule: "an unused bucket is removed", spec: tiered(s3), updated: replicaSet},
		row{rule: "an owned bucket is not removed", spec: tiered(s3), status: owned, updated: replicaSet, wantError: moved},
		row{rule: "an owned prefix stays", spec: tiered(s3), status: owned, updated: tiered(s3 + "b"), wantError: moved},
		row{rule: "an owned account stays", spec: tiered(azure), status: "bucket: {" + azure + "}", updated: tiered("provider: Azure, account: other, bucket: logs, prefix: a"), wantError: moved},
		row{rule: "the way to an owned bucket changes", spec: tiered(s3), status: owned, updated: tiered(s3 + ", endpoint: 'http://s3', credentialsSecretRef: {name: s}, backup: {}")},
		row{rule: "a spec that outran the status returns", spec: tiered(azure), status: owned, updated: tiered(s3)},
		row{rule: "a removal that outran the status is reverted", spec: replicaSet, status: owned, updated: tiered(s3)},

		row{rule: "a restore from another prefix", spec: from("prefix: kafka/ab")},
		row{rule: "a restore from another bucket", spec: from("bucket: old")},
		row{rule: "a restore from another store", spec: from("endpoint: 'http://old'")},
		row{rule: "a restore from another provider", spec: from("provider: Azure, account: acme, bucket: old")},
		row{rule: "a restore from itself", spec: from(""), wantError: sameSource},
		row{rule: "a restore from itself, spelled out", spec: from(s3 + ", endpoint: ''"), wantError: sameSource},
		row{rule: "a restore into the source", spec: from("prefix: kafka"), wantError: sameSource},
		row{rule: "a restore around the source", spec: from("prefix: kafka/a/old"), wantError: sameSource},
		row{rule: "another provider needs a bucket", spec: from("provider: GCS"), wantError: "needs its own bucket"},
		row{rule: "a source has the fields of its provider", spec: from("provider: GCS, bucket: old, region: eu"), wantError: "only to S3"},
		row{rule: "a restore is not added", spec: tiered(s3), updated: from("prefix: old"), wantError: "only when the ReplicaSet is created"},
		row{rule: "a restore is not added with the bucket", spec: replicaSet, updated: from("prefix: old"), wantError: "only when the ReplicaSet is created"},
		row{rule: "a source is corrected", spec: from("prefix: old"), updated: from("prefix: older")},
		row{rule: "a time is corrected", spec: at("2026-01-31T12:00:00Z"), updated: at("2026-01-31T12:00:00+01:00")},
		row{rule: "an imported time is not changed", spec: at(noon), status: importedPoint, updated: at("2026-01-31T13:00:00Z"), wantError: tooLate},
		row{rule: "an imported time is not removed", spec: at(noon), status: importedPoint, updated: from("prefix: old"), wantError: tooLate},
		row{rule: "a time is not added after the import", spec: from("prefix: old"), status: imported + "}", updated: at(noon), wantError: tooLate},
		row{rule: "an imported time stays", spec: at(noon), status: importedPoint, updated: at("2026-01-31T13:00:00+01:00")},
		row{rule: "a time becomes that of the imported point", spec: at(noon), status: importedPoint, updated: at("2026-01-31T11:00:00Z")},
		row{rule: "a time that came too late is removed", spec: at(noon), status: imported + "}", updated: from("prefix: old")},
		row{rule: "an imported restore is removed", spec: at(noon), status: importedPoint, updated: tiered(s3)},
		row{rule: "a date is no time", spec: at("2026-01-31"), wantError: "restore.at"},
		row{rule: "a restore is removed", spec: from("prefix: old"), status: owned, updated: tiered(s3)},
		row{rule: "a removed restore returns", spec: tiered(s3), status: "restore: {from: {" + azure + "}}", updated: from("prefix: old")},
	)
	tiering := func(fields string) string { return topic + "partitions: 1, tiering: {" + fields + "}" }
	add(hwv1alpha1.KindTopic,
		row{rule: "the defaults", spec: tiering("")},
		row{rule: "a source is no directory bucket", spec: topic + "partitions: 1, restore: {from: {bucket: a--x-s3, prefix: a}}", wantError: "general purpose bucket"},
		row{rule: "a local retention", spec: tiering("localRetention: {time: 6h, size: 1Gi}")},
		row{rule: "a local size has a unit", spec: tiering("localRetention: {size: 500m}"), wantError: "between 1Ki and 1Ei"},
		row{rule: "a read-only topic has no local retention", spec: tiering("mode: ReadOnly, localRetention: {time: 6h}"), wantError: "only in the mode Enabled"},
	)
}

func TestASourceInheritsOnlyFromTheSameProvider(t *testing.T) {
	own := hwv1alpha1.Bucket{
		Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "new", Endpoint: "http://s3", Region: "eu", PathStyle: true,
		CredentialsSecretRef: &hwv1alpha1.SecretReference{Name: "keys"},
	}
	sibling, onAWS := own, own
	sibling.Prefix, onAWS.Endpoint, onAWS.PathStyle = "old", "", false
	for want, from := range map[hwv1alpha1.Bucket]hwv1alpha1.RestoreSource{
		sibling: {Prefix: "old"},
		onAWS:   {Endpoint: new(hwv1alpha1.BucketEndpoint("")), PathStyle: new(false)},
		{Provider: hwv1alpha1.ProviderGCS, Bucket: "old", Prefix: "new"}: {Provider: hwv1alpha1.ProviderGCS, Bucket: "old"},
	} {
		spec := hwv1alpha1.TieredStorageSpec{Bucket: own, Restore: &hwv1alpha1.RestoreSpec{From: from}}
		if got := spec.Source(); !reflect.DeepEqual(*got, want) {
			t.Errorf("%+v: got %+v, want %+v", from, *got, want)
		}
	}
}
