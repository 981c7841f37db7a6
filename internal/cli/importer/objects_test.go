package importer

import (
	"fmt"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestALargeClusterGoesWithoutPartitionObjects(t *testing.T) {
	const topic = `---
{apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaTopic, metadata: {name: t%d}, spec: {partitions: 1000, replicas: 3}}
`
	for _, c := range []struct {
		topics     int
		flag, want string
		noted      bool
	}{
		{5, "", "", false},
		{6, "", "None", true},
		{6, "--partition-objects=All", "All", false},
		{1, "--partition-objects=None", "None", false},
	} {
		var input strings.Builder
		for i := range c.topics {
			fmt.Fprintf(&input, topic, i)
		}
		stdout, stderr, code := execute(t, input.String(), strings.Fields(kafkasDefaults+" -r logs - "+c.flag)...)
		set := strings.Count(stdout, "partitionObjects: "+c.want)
		if code != 0 || (set == c.topics) != (c.want != "") ||
			strings.Contains(stderr, "have 6000 partitions") != c.noted {
			t.Errorf("%+v: exit code %d, %d Topics have the value, stderr %q", c, code, set, stderr)
		}
	}
	if _, stderr, _ := execute(t, "", "-", "--partition-objects=some"); !strings.Contains(stderr,
		"must be All or None") {
		t.Errorf("an invalid value gives %q", stderr)
	}
}

func TestAnImportedReplicaSetGetsTheDefault(t *testing.T) {
	set, topic := &hwv1alpha1.ReplicaSet{}, &hwv1alpha1.Topic{}
	set.Name, topic.Spec.ReplicaSetRef.Name, topic.Spec.Partitions = "logs", "logs", manyPartitions+1
	choosePartitionObjects([]*hwv1alpha1.ReplicaSet{set}, []*hwv1alpha1.Topic{topic}, "", &report{})
	if set.Spec.DefaultPartitionObjects() != hwv1alpha1.PartitionObjectsNone || topic.Spec.PartitionObjects != "" {
		t.Errorf("got %+v and %+v", set.Spec.Defaults, topic.Spec)
	}
}
