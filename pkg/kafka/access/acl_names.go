package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The names of a User's spec.acls.
var (
	resourceTypeNames = map[kmsg.ACLResourceType]string{
		kmsg.ACLResourceTypeTopic: "Topic", kmsg.ACLResourceTypeGroup: "Group", kmsg.ACLResourceTypeCluster: "Cluster",
		kmsg.ACLResourceTypeTransactionalId: "TransactionalID",
	}
	operationNames = map[kmsg.ACLOperation]string{
		kmsg.ACLOperationAll: "All", kmsg.ACLOperationRead: "Read", kmsg.ACLOperationWrite: "Write", kmsg.ACLOperationCreate: "Create",
		kmsg.ACLOperationDelete: "Delete", kmsg.ACLOperationAlter: "Alter", kmsg.ACLOperationDescribe: "Describe",
		kmsg.ACLOperationClusterAction: "ClusterAction", kmsg.ACLOperationDescribeConfigs: "DescribeConfigs",
		kmsg.ACLOperationAlterConfigs: "AlterConfigs", kmsg.ACLOperationIdempotentWrite: "IdempotentWrite", opTwoPhaseCommit: "TwoPhaseCommit",
	}
)

// OperationNames returns the values of Question.Operation.
func OperationNames() []string { return namesOf(^bit(kmsg.ACLOperationAll)) }

// namesOf returns the operations in a set, in the order of their codes.
func namesOf(operations uint32) (names []string) {
	for op := kmsg.ACLOperationAll; op <= opTwoPhaseCommit; op++ {
		if name, known := operationNames[op]; known && operations&bit(op) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// parseName ignores case. It returns 0 for an empty name.
func parseName[T ~int8](names map[T]string, what, name string) (T, error) {
	if name == "" {
		return 0, nil
	}
	for code, known := range names {
		if strings.EqualFold(name, known) {
			return code, nil
		}
	}
	return 0, fmt.Errorf("the %s %.64q is unknown; use one of %s", what, name, strings.Join(slices.Sorted(maps.Values(names)), ", "))
}
