package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// clusterSecurity is what a running cluster discloses about its principals.
type clusterSecurity struct {
	acls       []kmsg.DescribeACLsResponseResource
	scramUsers []string
	quotas     []kmsg.DescribeClientQuotasResponseEntry
}

// usersFromKafka describes the principals that have ACLs, SCRAM credentials or quotas. It returns none unless it can
// list all three, because a User is the complete state of its principal.
func usersFromKafka(ctx context.Context, client *kgo.Client, to target, r *report) []account {
	var found clusterSecurity
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil {
		r.add(warning, "cluster", "no users are imported, because they could not be listed: %v", err)
		return nil
	}
	for _, feature := range []struct {
		name string
		api  kmsg.Key
		list func(context.Context, *kgo.Client) error
	}{
		{"ACLs", kmsg.DescribeACLs, found.listACLs},
		{"SCRAM credentials", kmsg.DescribeUserSCRAMCredentials, found.listScramUsers},
		{"client quotas", kmsg.DescribeClientQuotas, found.listQuotas},
	} {
		if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == feature.api.Int16() }) {
			continue
		}
		if err := feature.list(ctx, client); err != nil && !errors.Is(err, kerr.SecurityDisabled) {
			r.add(warning, "cluster", "no users are imported, because the %s could not be listed (%v); "+
				"allow Describe and DescribeConfigs on the cluster, or pass --users=false", feature.name, err)
			return nil
		}
	}
	return found.accounts(to, r)
}

func (s *clusterSecurity) listACLs(ctx context.Context, client *kgo.Client) error {
	request := kmsg.NewPtrDescribeACLsRequest()
	request.ResourceType, request.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	request.Operation, request.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	s.acls = response.Resources
	return kerr.ErrorForCode(response.ErrorCode)
}

func (s *clusterSecurity) listScramUsers(ctx context.Context, client *kgo.Client) error {
	request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	// Empty and null both mean all users, but Kafka 4.1 never responds to null if the client is not authorized.
	request.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		s.scramUsers = append(s.scramUsers, result.User)
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

func (s *clusterSecurity) listQuotas(ctx context.Context, client *kgo.Client) error {
	response, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, client)
	if err != nil {
		return err
	}
	s.quotas = response.Entries
	return kerr.ErrorForCode(response.ErrorCode)
}

const (
	userPrefix  = "User:"
	anyUser     = userPrefix + "*"
	clusterName = "kafka-cluster"
)

// accounts groups the findings by principal, in an order that does not depend on the brokers.
func (s *clusterSecurity) accounts(to target, r *report) []account {
	acls, quotas := s.bindings(), map[string]map[string]float64{}
	for _, entry := range s.quotas {
		if e := entry.Entity; len(e) != 1 || e[0].Type != access.UserEntity || e[0].Name == nil {
			r.add(warning, quotaEntity(e), "the quota is not imported, because it is not that of one user; set it with kafka-configs")
			continue
		}
		values := map[string]float64{}
		for _, value := range entry.Values {
			values[value.Key] = value.Value
		}
		quotas[userPrefix+*entry.Entity[0].Name] = values
	}
	hasPassword := map[string]bool{}
	for _, name := range s.scramUsers {
		hasPassword[userPrefix+name] = true
	}
	principals := slices.AppendSeq(slices.AppendSeq(slices.Collect(maps.Keys(acls)), maps.Keys(quotas)), maps.Keys(hasPassword))
	slices.Sort(principals)
	deniedToAll := slices.DeleteFunc(slices.Clone(acls[anyUser]), func(b binding) bool { return !b.deny })
	var accounts []account
	for _, principal := range slices.Compact(principals) {
		name, isUser := strings.CutPrefix(principal, userPrefix)
		if !isUser || !validUsername(name) {
			r.add(warning, principal, "skipped: a User cannot have this principal; set its ACLs and quotas with kafka-acls and kafka-configs")
			continue
		}
		a := account{subject: principal, acls: slices.Concat(acls[principal], deniedToAll), quotas: quotas[principal]}
		if a.user.Name = name; len(validation.IsDNS1123Label(name)) > 0 {
			a.user.Name, a.user.Spec.Username = derivedName(to.replicaSet, name), name
		}
		if len(deniedToAll) > 0 {
			a.advise(note, "added the Deny ACLs of %s", anyUser)
		}
		a.chooseAuthentication(hasPassword[principal], to)
		accounts = append(accounts, a)
	}
	return accounts
}

func (a *account) chooseAuthentication(hasPassword bool, to target) {
	auth := &a.user.Spec.Authentication
	switch {
	case !hasPassword || !plainUsername.MatchString(a.user.EffectiveUsername()):
		auth.Type = hwv1alpha1.UserExternal
		a.advise(warning, "the User has the type External, so it needs credentials: a certificate from a listener's clientCA, "+
			"a password from kafka-configs, or another type before you apply it")
	case to.generatePasswords:
		auth.Type = hwv1alpha1.UserPassword
		a.advise(note, "the User gets a new password, in the Secret with its name")
	default:
		auth.Type = hwv1alpha1.UserPassword
		auth.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: hwv1alpha1.ObjectName(a.user.Name + "-password")}
		a.advise(warning, "Kafka does not disclose passwords; create the Secret %s with this user's password "+
			"under the key \"password\" and the label %s=true, or pass --generate-passwords",
			auth.PasswordSecretRef.Name, hwv1alpha1.PasswordSourceLabel)
	}
}

// The rules of the User CRD for spec.username.
var (
	plainUsername    = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_.@/-]*$`)
	reservedUsername = regexp.MustCompile(`^(ANONYMOUS$|\*$|system:serviceaccount:|(User|Group|Node|Operator|Viewer):)`)
)

const maxUsername = 500

func validUsername(name string) bool {
	return name != "" && len(name) <= maxUsername && strings.TrimSpace(name) == name &&
		isText(name) && !reservedUsername.MatchString(name)
}

// isText reports whether a manifest can hold a name. Kafka's names are bytes, and YAML and JSON would replace one that is
// not UTF-8, which yields another name.
func isText(name string) bool {
	return utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}

// bindings returns the ACLs of each principal, sorted.
func (s *clusterSecurity) bindings() map[string][]binding {
	all := map[string][]binding{}
	for _, resource := range s.acls {
		b := binding{
			resource: hwv1alpha1.ACLResourceType(strings.Replace(camelCase(resource.ResourceType.String()), "Id", "ID", 1)),
			name:     resource.ResourceName, prefixed: resource.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
		}
		if b.resource == hwv1alpha1.ResourceCluster {
			if b.prefixed && !strings.HasPrefix(clusterName, b.name) || !b.prefixed && b.name != clusterName && b.name != "*" {
				b.resource = "Cluster with another name than " + clusterName
			}
			b.name, b.prefixed = "", false
		}
		for _, acl := range resource.ACLs {
			b.operation, b.host = hwv1alpha1.ACLOperation(camelCase(acl.Operation.String())), acl.Host
			b.deny = acl.PermissionType != kmsg.ACLPermissionTypeAllow
			all[acl.Principal] = append(all[acl.Principal], b)
		}
	}
	for _, bindings := range all {
		slices.SortFunc(bindings, func(a, b binding) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return all
}

// camelCase turns DESCRIBE_CONFIGS into DescribeConfigs.
func camelCase(constant string) (name string) {
	for _, word := range strings.FieldsFunc(constant, func(r rune) bool { return r == '_' }) {
		name += word[:1] + strings.ToLower(word[1:])
	}
	return name
}

func quotaEntity(entity []kmsg.DescribeClientQuotasResponseEntryEntity) string {
	var parts []string
	for _, component := range entity {
		parts = append(parts, component.Type+"="+*cmp.Or(component.Name, new("<default>")))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}
