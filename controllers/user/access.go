package user

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// rule is an ACL of a known principal, without its ID.
type rule struct {
	resourceType, patternType, operation, permission int8
	name, host                                       string
}

func ruleOf(e *access.ACLEntry) rule {
	return rule{e.ResourceType, e.PatternType, e.Operation, e.PermissionType, e.ResourceName, e.Host}
}

func (r rule) entry(principal string) access.ACLEntry {
	return access.ACLEntry{
		ResourceType: r.resourceType, PatternType: r.patternType, Operation: r.operation, PermissionType: r.permission,
		ResourceName: r.name, Host: r.host, Principal: principal,
	}
}

func entriesOf(principal string, rules ...[]rule) (all []access.ACLEntry) {
	for _, r := range slices.Concat(rules...) {
		all = append(all, r.entry(principal))
	}
	return all
}

// rules are the ACLs of a principal, grouped by the effect of adding one.
type rules struct {
	grants, allows, denies []rule
	// notes authorize nothing, and an accepted User removes them: see rejectedNote and access.HostNotes.
	notes []rule
}

func (rs *rules) add(e *access.ACLEntry) {
	_, isGrant := access.LoginGrantOf(e)
	_, isHostNote := access.NotedAllow(e)
	switch {
	case isHostNote, strings.HasPrefix(e.ResourceName, rejectedNotePrefix) && e.ResourceType == int8(kmsg.ACLResourceTypeUser):
		rs.notes = append(rs.notes, ruleOf(e))
	case isGrant:
		rs.grants = append(rs.grants, ruleOf(e))
	case e.PermissionType == int8(kmsg.ACLPermissionTypeDeny):
		rs.denies = append(rs.denies, ruleOf(e))
	default:
		rs.allows = append(rs.allows, ruleOf(e))
	}
}

// hostNotes returns the host notes that the principal needs once it has only the remaining Allows.
func (rs *rules) hostNotes(remaining []rule) (notes []rule) {
	const anyone = "User:*" // A rule has no principal.
	for _, note := range access.HostNotes(entriesOf(anyone, remaining), entriesOf(anyone, rs.allows, rs.notes)) {
		notes = append(notes, ruleOf(&note))
	}
	return notes
}

// without returns the rules of a that are not in b, each once.
func without(a, b []rule) (rest []rule) {
	seen := make(map[rule]bool, len(b))
	for _, r := range b {
		seen[r] = true
	}
	for _, r := range a {
		if !seen[r] {
			seen[r], rest = true, append(rest, r)
		}
	}
	return rest
}

// stored is what the metadata holds for a principal.
type stored struct {
	rules
	// position identifies the metadata. It keys the events about the changes that follow.
	position string
	// holders are the Users that the grants name. There are 2 only while one replaces the other.
	holders     []holder
	quotas      map[string]float64
	credentials map[int8]*metadata.UserScramCredentialRecord
	// hostRanges is set if the cluster enforces ACLs for CIDR ranges.
	hostRanges bool
	// tokenGroup is set if the principal is a group, which has neither credentials nor quotas.
	tokenGroup bool
}

// nameOf returns the name under which Kafka stores a principal's SCRAM credentials and quotas.
func nameOf(principal string) string { return strings.TrimPrefix(principal, "User:") }

func readStored(image *metadata.Image, principal string) stored {
	s := stored{quotas: map[string]float64{}, credentials: map[int8]*metadata.UserScramCredentialRecord{}}
	s.hostRanges = image.ACLHostRanges()
	offset, epoch := image.Position()
	s.position = fmt.Sprintf("%s/%d/%d", principal, epoch, offset)
	for e := range image.ACLsOfPrincipal(principal) {
		s.add(e)
		if grant, ok := access.LoginGrantOf(e); ok {
			if h, ours := parseHolder(grant); ours {
				s.holders = append(s.holders, h)
			}
		}
	}
	if s.tokenGroup = access.IsGroup(principal); s.tokenGroup {
		return s
	}
	name := nameOf(principal)
	for _, quota := range image.QuotasOf([]metadata.QuotaEntity{{EntityType: access.UserEntity, EntityName: &name}}) {
		s.quotas[quota.Key] = quota.Value
	}
	for _, mechanism := range mechanisms {
		if credential, ok := image.ScramCredential(mechanism, name); ok {
			s.credentials[mechanism] = credential
		}
	}
	return s
}

func (s stored) heldBy(u *hwv1alpha1.User) bool { return slices.Contains(s.holders, holderOf(u)) }

// hasPassword reports whether the principal's current password is the one of a verifier, which may be nil.
func (s stored) hasPassword(verify verifier) bool {
	credential := s.credentials[access.SHA512]
	return credential != nil && verify != nil && verify(credential)
}

// managesCredentials reports whether a User controls, or controlled, the principal's SCRAM credentials.
func (s stored) managesCredentials() bool {
	return slices.ContainsFunc(s.holders, func(h holder) bool { return h.kind != hwv1alpha1.UserExternal })
}

var (
	resourceTypes = map[hwv1alpha1.ACLResourceType]kmsg.ACLResourceType{
		hwv1alpha1.ResourceTopic:           kmsg.ACLResourceTypeTopic,
		hwv1alpha1.ResourceGroup:           kmsg.ACLResourceTypeGroup,
		hwv1alpha1.ResourceCluster:         kmsg.ACLResourceTypeCluster,
		hwv1alpha1.ResourceTransactionalID: kmsg.ACLResourceTypeTransactionalId,
	}
	operations = map[hwv1alpha1.ACLOperation]kmsg.ACLOperation{
		hwv1alpha1.OperationAll:             kmsg.ACLOperationAll,
		hwv1alpha1.OperationRead:            kmsg.ACLOperationRead,
		hwv1alpha1.OperationWrite:           kmsg.ACLOperationWrite,
		hwv1alpha1.OperationCreate:          kmsg.ACLOperationCreate,
		hwv1alpha1.OperationDelete:          kmsg.ACLOperationDelete,
		hwv1alpha1.OperationAlter:           kmsg.ACLOperationAlter,
		hwv1alpha1.OperationDescribe:        kmsg.ACLOperationDescribe,
		hwv1alpha1.OperationClusterAction:   kmsg.ACLOperationClusterAction,
		hwv1alpha1.OperationDescribeConfigs: kmsg.ACLOperationDescribeConfigs,
		hwv1alpha1.OperationAlterConfigs:    kmsg.ACLOperationAlterConfigs,
		hwv1alpha1.OperationIdempotentWrite: kmsg.ACLOperationIdempotentWrite,
	}
)

// rulesOf returns the grant of a holder and some ACLs.
func rulesOf(h holder, acls []hwv1alpha1.ACLRule) (wanted rules) {
	wanted.add(new(access.LoginGrant{Credential: h.credential()}.ACL()))
	for _, r := range acls {
		for _, operation := range r.Operations {
			wanted.add(entryOf(r, operation))
		}
	}
	return wanted
}

// entryOf returns one ACL of a rule, without its principal.
func entryOf(r hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) *access.ACLEntry {
	e := access.ACLEntry{
		ResourceType: int8(resourceTypes[r.Resource.Type]), ResourceName: r.Resource.Name, Host: cmp.Or(r.Host, metadata.ACLWildcard),
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), PermissionType: int8(kmsg.ACLPermissionTypeAllow), Operation: int8(operations[operation]),
	}
	if r.Resource.Type == hwv1alpha1.ResourceCluster {
		e.ResourceName = access.ClusterName
	}
	if r.Resource.PatternType == hwv1alpha1.PatternPrefixed {
		e.PatternType = int8(kmsg.ACLResourcePatternTypePrefixed)
	}
	if r.Permission == hwv1alpha1.PermissionDeny {
		e.PermissionType = int8(kmsg.ACLPermissionTypeDeny)
	}
	return &e
}

func quotasOf(q *hwv1alpha1.UserQuotas) map[string]float64 {
	wanted := map[string]float64{}
	if q != nil {
		if q.ProducerByteRate != nil {
			wanted[access.ProducerByteRate] = float64(q.ProducerByteRate.Value())
		}
		if q.ConsumerByteRate != nil {
			wanted[access.ConsumerByteRate] = float64(q.ConsumerByteRate.Value())
		}
		if q.RequestPercentage != nil {
			wanted[access.RequestPercentage] = float64(*q.RequestPercentage)
		}
		if q.ControllerMutationRate != nil {
			wanted[access.ControllerMutationRate] = float64(q.ControllerMutationRate.MilliValue()) / 1000
		}
	}
	return wanted
}
