package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// setSecured considers both the spec and the existing pods, so it is True only once a protection is in force. Its
// reason is the first gap, and its message lists all.
func setSecured(c *report.Conditions, in Input) {
	const condition = hwv1alpha1.ReplicaSetSecured
	var reasons, messages []string
	gap := func(applies bool, reason, format string, args ...any) {
		if applies {
			reasons, messages = append(reasons, reason), append(messages, fmt.Sprintf(format, args...))
		}
	}
	stage := cmp.Or(in.TLS.Stage, specs.Stage(in.RS))
	migrating := stage != hwv1alpha1.TLSOff &&
		slices.ContainsFunc(append(tls.StagesOf(in.Pods), stage), func(s hwv1alpha1.TLSStage) bool { return s != hwv1alpha1.TLSRequire })
	gap(migrating, hwv1alpha1.ReasonTLSMigrating, "the nodes are moving to the TLS stage Require, and accept plaintext peers meanwhile")
	gap(stage == hwv1alpha1.TLSOff, hwv1alpha1.ReasonTLSDisabled,
		"any pod that reaches the nodes can act as a node or the operator: upgrade the nodes to the operator's release")

	var listeners []specs.ServedListener
	for _, l := range in.RS.EffectiveListeners() {
		listeners = append(listeners, specs.Served(l))
	}
	modes := []hwv1alpha1.AuthorizationMode{specs.Authorization(in.RS).Mode}
	for _, pod := range in.Pods {
		listeners, modes = append(listeners, specs.ServedListeners(pod)...), append(modes, specs.AuthorizationOf(pod))
	}
	plaintext := portsWhere(listeners, func(l specs.ServedListener) bool { return !l.TLS })
	gap(plaintext != "", hwv1alpha1.ReasonPlaintextListener, "client ports without TLS: %s", plaintext)
	anonymous := portsWhere(listeners, func(l specs.ServedListener) bool { return len(l.Authentication) == 0 })
	gap(anonymous != "", hwv1alpha1.ReasonAnonymousListener, "client ports without authentication: %s", anonymous)

	gap(modes[0] == "", hwv1alpha1.ReasonAuthorizationDisabled, "every client may do everything: set spec.authorization.mode to Enforce")
	gap(modes[0] != "" && slices.Contains(modes, ""), hwv1alpha1.ReasonAuthorizationDisabled, "ACLs apply only when the rolling update has finished")
	gap(slices.Contains(modes, hwv1alpha1.AuthorizationAudit), hwv1alpha1.ReasonAuthorizationAuditing, "ACLs are audited but not enforced")
	unenforced := unenforcedACLs(in)
	gap(modes[0] != "" && unenforced != "", hwv1alpha1.ReasonACLsNotEnforced, "%s", unenforced)

	if exposed := restoreExposure(in, modes, anonymous); exposed != "" {
		reasons, messages = slices.Insert(reasons, 0, hwv1alpha1.ReasonRestoredUnprotected), slices.Insert(messages, 0, exposed)
	}
	if len(reasons) > 0 {
		c.Set(condition, metav1.ConditionFalse, reasons[0], strings.Join(messages, "; "))
		return
	}
	c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonFullySecured, "all connections are encrypted and authenticated, and ACLs are enforced")
}

// restoreExposure describes the protection of a restore's source that this cluster lacks, or returns "". It ends with
// the restore's removal from the spec, because later ACLs and credentials cannot be told from the imported ones.
func restoreExposure(in Input, modes []hwv1alpha1.AuthorizationMode, anonymousPorts string) string {
	restore, image := in.Tiering.Restore, in.State.Image
	if restore == nil || restore.BackupTime == nil || restore.CompletedAt != nil && in.RS.Spec.TieredStorage.Source() == nil {
		return ""
	}
	if image == nil {
		stored := meta.FindStatusCondition(in.RS.Status.Conditions, hwv1alpha1.ReplicaSetSecured)
		if stored == nil || stored.Reason != hwv1alpha1.ReasonRestoredUnprotected {
			return ""
		}
		exposure, _, _ := strings.Cut(stored.Message, "; ")
		return exposure
	}
	acls, _ := image.ACLSize()
	switch {
	case acls > 0 && (slices.Contains(modes, "") || slices.Contains(modes, hwv1alpha1.AuthorizationAudit)):
		return "the source of the restore had ACLs, which this cluster does not enforce, so every client can read the restored records: " +
			"set spec.clientAccess to Authenticated"
	case acls+image.NumScramCredentials() > 0 && anonymousPorts != "":
		return "the source of the restore had ACLs or passwords, but this cluster admits anonymous clients: set spec.clientAccess to Authenticated"
	}
	return ""
}

func exposureEvents(before, after *hwv1alpha1.ReplicaSetStatus) []report.Event {
	exposed := func(s *hwv1alpha1.ReplicaSetStatus) *metav1.Condition {
		c := meta.FindStatusCondition(s.Conditions, hwv1alpha1.ReplicaSetSecured)
		if c != nil && c.Reason == hwv1alpha1.ReasonRestoredUnprotected {
			return c
		}
		return nil
	}
	if is := exposed(after); is != nil && exposed(before) == nil {
		return []report.Event{{
			Reason: hwv1alpha1.EventRestoredUnprotected, Warning: true, Key: fmt.Sprint(after.ObservedGeneration), Message: is.Message,
		}}
	}
	return nil
}

// unenforcedACLs keeps the stored finding while the metadata is unknown, so that the condition does not turn True.
func unenforcedACLs(in Input) string {
	if in.State.Image != nil {
		return access.Unenforced(in.State.Image)
	}
	stored := meta.FindStatusCondition(in.RS.Status.Conditions, hwv1alpha1.ReplicaSetSecured)
	if stored != nil && stored.Reason == hwv1alpha1.ReasonACLsNotEnforced {
		return stored.Message
	}
	return ""
}

func hostRangeEvents(before, after bool, at string) []report.Event {
	if before == after {
		return nil
	}
	message := "ACLs for CIDR ranges are disabled"
	if after {
		message = "ACLs for CIDR ranges are in force, and releases without them can no longer run this cluster"
	}
	return []report.Event{{Reason: hwv1alpha1.EventACLHostRangesChanged, Key: at, Message: message}}
}

func portsWhere(listeners []specs.ServedListener, match func(specs.ServedListener) bool) string {
	var ports []int32
	for _, l := range listeners {
		if match(l) && !slices.Contains(ports, l.Port) {
			ports = append(ports, l.Port)
		}
	}
	return findings.ListIDs(ports)
}

func setCertificatesValid(c *report.Conditions, in Input) {
	const condition = hwv1alpha1.ReplicaSetCertificatesValid
	switch {
	case in.TLS.Certificates != nil:
		status, reason, message := in.TLS.Certificates.Condition()
		c.Set(condition, status, reason, message)
	case cmp.Or(in.TLS.Stage, specs.Stage(in.RS)) == hwv1alpha1.TLSOff:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonTLSDisabled, "the cluster uses no certificates")
	default:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the certificates have not been checked yet")
	}
}
