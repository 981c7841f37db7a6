package status

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
)

// reportedProblem is an abnormal condition of a partition, as the operator last reported it.
type reportedProblem struct {
	partitionstate.Key
	// subject names the Partition, or else the partition.
	subject         string
	reason, message string
}

// reportedProblems returns the partitions on which a condition has its abnormal status. Those without an object come from
// their Topic's worstPartitions, which has at least one for each kind of problem, but not all.
func reportedProblems(o *observed, conditionType string, abnormal metav1.ConditionStatus) (all []reportedProblem) {
	for i := range o.partitions {
		p := &o.partitions[i]
		if c := meta.FindStatusCondition(p.Status.Conditions, conditionType); c != nil && c.Status == abnormal && !partitionstate.Outbid(p) {
			all = append(all, reportedProblem{partitionstate.KeyOf(p), "the Partition " + objectName(o, p), c.Reason, c.Message})
		}
	}
	objects := objectNames(o)
	for i := range o.topics {
		t := &o.topics[i]
		for _, worst := range t.Status.WorstPartitions {
			key := partitionstate.Key{Topic: t.EffectiveTopic(), Index: worst.Index}
			at := slices.IndexFunc(worst.Problems, func(p hwv1alpha1.PartitionProblem) bool { return p.Type == conditionType })
			if at >= 0 && objects[key] == "" {
				all = append(all, reportedProblem{key, "partition " + key.String(), worst.Problems[at].Reason, worst.Problems[at].Message})
			}
		}
	}
	return all
}

// partitionsWith quotes the first of the reportedProblems, or returns "" if there are none.
func partitionsWith(o *observed, conditionType string, abnormal metav1.ConditionStatus) string {
	all := reportedProblems(o, conditionType, abnormal)
	if len(all) == 0 {
		return ""
	}
	first := fmt.Sprintf("%s (%s): %s", all[0].subject, all[0].reason, all[0].message)
	if len(all) == 1 {
		return first
	}
	return fmt.Sprintf("at least %d partitions, including %s", len(all), first)
}

// fullTopics describes the first Topic that rejects writes at its tenant's size limit, and counts the others.
func fullTopics(o *observed) (note string) {
	count := 0
	for _, t := range o.topics {
		if c := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicFull); c != nil && c.Status == metav1.ConditionTrue {
			if count++; count == 1 {
				note = fmt.Sprintf("Topic %s has %s", t.Name, c.Message)
			}
		}
	}
	if count > 1 {
		note += fmt.Sprintf(" (1 of %d full Topics)", count)
	}
	return note
}
