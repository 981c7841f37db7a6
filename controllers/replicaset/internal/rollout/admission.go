package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// admitReplacements checks with a dry run that the API server would accept the replacement of one pod of each role.
// Otherwise the roll would delete a working pod that it cannot recreate.
func (o *operation) admitReplacements(ctx context.Context, plan gate.Roll) (admitted bool, err error) {
	snap := o.Snapshot
	for _, id := range nodeIDs(plan, func(n gate.RollNode) bool { return slices.Contains(o.Outdated, int32(n.ID)) }) {
		node, _ := snap.Node(id)
		if slices.Contains(o.memory.admitted, node.Role) {
			continue
		}
		pod, err := o.Template.Build(snap, node)
		if err != nil {
			return false, err
		}
		admitted, err := o.api.Attempt(findings.Replace, pod, func() error {
			err := o.Template.Submit(ctx, o.api, node, pod, client.DryRunAll)
			// The name is checked after admission. The quota still counts the pod that would be replaced.
			if err == nil || apierrors.IsAlreadyExists(err) || apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota") {
				return nil
			}
			return nameSpecFields(o.Template.RS, node, err)
		})
		if !admitted {
			_, o.irreplaceable = o.api.Rejected(findings.Replace, pod)
			return false, err
		}
		o.memory.admitted = append(o.memory.admitted, node.Role)
	}
	return true, nil
}

// nameSpecFields prefixes a pod's validation error with the fields of the ReplicaSet that caused it.
func nameSpecFields(rs *resolved.ReplicaSet, node specs.Node, err error) error {
	var podFields, fields []string
	if status := apierrors.APIStatus(nil); errors.As(err, &status) && status.Status().Details != nil {
		for _, cause := range status.Status().Details.Causes {
			podFields = append(podFields, cause.Field)
		}
	}
	// Admission plugins name no field when an object that the pod refers to is missing.
	switch text := err.Error(); {
	case strings.Contains(text, "no PriorityClass with name"):
		podFields = append(podFields, "spec.priorityClassName")
	case strings.Contains(text, "error looking up service account"):
		podFields = append(podFields, "spec.serviceAccountName")
	}
	for _, podField := range podFields {
		if field := specs.SpecField(rs, node, podField); field != "" && !slices.Contains(fields, field) {
			fields = append(fields, field)
		}
	}
	if len(fields) == 0 {
		return err
	}
	return fmt.Errorf("correct %s: %w", strings.Join(fields, " and "), err)
}
