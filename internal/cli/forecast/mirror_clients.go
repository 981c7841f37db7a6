package forecast

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ClientComparison compares who can use the topics of a promotion in the source and in the ReplicaSet.
type ClientComparison struct {
	// Principals is the number that can use the topics in the source.
	Principals int       `json:"principals"`
	Lockouts   []Lockout `json:"lockouts"`
	// Unchecked has the reasons why further clients may be locked out.
	Unchecked []string `json:"unchecked"`
	// forced is set for a forced promotion, which must work while the source is down.
	forced bool
}

// Lockout is a principal that would lose the use of a topic.
type Lockout struct {
	Principal string `json:"principal"`
	// NoLogin is set if it has no credentials for the ReplicaSet.
	NoLogin bool `json:"noLogin,omitempty"`
	// Lost is what the source allows and the ReplicaSet's ACLs do not.
	Lost []access.Use `json:"lost,omitempty"`
}

// Failed reports whether a client is locked out, or may be. c may be nil.
func (c *ClientComparison) Failed() bool { return c != nil && len(c.Lockouts)+len(c.Unchecked) > 0 }

// Blocks reports whether the plan must not be applied as it is. c may be nil.
func (c *ClientComparison) Blocks() bool { return c.Failed() && (len(c.Lockouts) > 0 || !c.forced) }

func isForced(m *hwv1alpha1.Mirror) bool {
	return m.Spec.Promotion != nil && m.Spec.Promotion.Mode == hwv1alpha1.PromotionForced
}

// UncheckedClients is the comparison that could not run.
func UncheckedClients(m *hwv1alpha1.Mirror, format string, args ...any) *ClientComparison {
	return &ClientComparison{Lockouts: []Lockout{}, Unchecked: []string{fmt.Sprintf(format, args...)}, forced: isForced(m)}
}

// CompareClients sets Clients in the plan for a Mirror, if it promotes topics. rs must have its omitted fields in force.
func (p *Plan) CompareClients(rs *resolved.ReplicaSet, image *metadata.Image, m *hwv1alpha1.Mirror, readSource func() (nodeapi.MirrorACLs, error)) {
	topics, target := p.Targets(PromoteTopic), destination{rs.EffectiveListeners(), rs.EffectiveAuthorization(), image}
	if len(topics) == 0 || !target.enforces() && target.offers(anonymous) { // An open cluster locks nobody out.
		return
	}
	listed, err := readSource()
	var source *metadata.Image
	if err == nil {
		source, err = imageOf(listed)
	}
	switch {
	case err != nil:
		p.Clients = UncheckedClients(m, "the ACLs of the source could not be read: %v", err)
		return
	case listed.Disabled:
		p.Clients = UncheckedClients(m, "the source enforces no ACLs, so its clients are unknown; give each a User, because this cluster is not open")
		return
	}
	c := &ClientComparison{Lockouts: []Lockout{}, Unchecked: []string{}, forced: isForced(m)}
	p.Clients = c
	p.Assumptions = append(p.Assumptions, "the source enforces its ACLs, its super users need no access here, and clients keep their principals, credentials and addresses")
	governed := map[string]bool{}
	for _, principal := range access.Principals(source) {
		allowed, lost := access.CompareUses(source, image, principal, topics)
		if len(allowed) == 0 {
			continue
		}
		if onlyMirrors(m, principal, allowed) {
			p.Assumptions = append(p.Assumptions, "only the Mirror uses "+principal)
			continue
		}
		for _, use := range allowed {
			governed[use.Name] = governed[use.Name] || use.Resource == string(hwv1alpha1.ResourceTopic)
		}
		if !target.enforces() || slices.Contains(target.authorization.SuperUsers, principal) {
			lost = nil
		}
		c.Principals++
		noLogin := !target.hasCredentials(principal)
		if noLogin && principal != anonymousPrincipal && target.offers(trustsOthers) {
			noLogin = false
			p.Assumptions = append(p.Assumptions, principal+" logs in through a listener's clientCA or oidc; it has no other credentials")
		}
		if noLogin || len(lost) > 0 {
			c.Lockouts = append(c.Lockouts, Lockout{Principal: principal, NoLogin: noLogin, Lost: lost})
		} else if principal == everyPrincipal && !target.offers(anonymous) {
			c.Unchecked = append(c.Unchecked, "the source allows "+everyPrincipal+", so it may have clients that no ACL names; give each a User")
		}
	}
	if unknown := slices.DeleteFunc(topics, func(topic string) bool { return governed[topic] }); len(unknown) > 0 {
		c.Unchecked = append(c.Unchecked, fmt.Sprintf("no ACL of the source lets an application use %s, so any clients are unknown: "+
			"they are super users, or the source has allow.everyone.if.no.acl.found; give each a User", mirrorplan.List(unknown)))
	}
}

// onlyMirrors reports whether a principal is the Mirror's own, and can neither write nor consume in a group.
func onlyMirrors(m *hwv1alpha1.Mirror, principal string, allowed []access.Use) bool {
	return m.Spec.Source.SASL != nil && principal == "User:"+m.Spec.Source.SASL.Username && !slices.ContainsFunc(allowed, func(use access.Use) bool {
		return use.Operation != string(hwv1alpha1.OperationRead) || use.Resource != string(hwv1alpha1.ResourceTopic)
	})
}

// imageOf returns metadata with a source's ACLs. It takes host ranges to be in force, which errs on naming a principal.
func imageOf(listed nodeapi.MirrorACLs) (*metadata.Image, error) {
	if listed.Problem != nil {
		return nil, listed.Problem
	}
	records := []metadata.Record{&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1}}
	for i, acl := range listed.ACLs {
		e := &access.ACLEntry{
			ResourceType: acl.Resource, ResourceName: acl.Name, PatternType: acl.Pattern,
			Principal: acl.Principal, Host: acl.Host, Operation: acl.Operation, PermissionType: acl.Permission,
		}
		binary.BigEndian.PutUint64(e.ID[:], uint64(i)+1)
		records = append(records, e)
	}
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			return nil, err
		}
	}
	return delta.Image(0, 0), nil
}

// destination is the ReplicaSet that clients move to.
type destination struct {
	listeners     []hwv1alpha1.Listener
	authorization hwv1alpha1.AuthorizationSpec
	image         *metadata.Image
}

func (d destination) enforces() bool { return d.authorization.Mode == hwv1alpha1.AuthorizationEnforce }

func (d destination) offers(accepts func(hwv1alpha1.Listener) bool) bool {
	return slices.ContainsFunc(d.listeners, accepts)
}

func anonymous(l hwv1alpha1.Listener) bool { return len(l.Authentication) == 0 }

// trustsOthers reports whether another CA or an OIDC provider may vouch for any name.
func trustsOthers(l hwv1alpha1.Listener) bool { return l.ClientCA != nil || l.OIDC != nil }

const (
	anonymousPrincipal = "User:ANONYMOUS"
	everyPrincipal     = "User:" + metadata.ACLWildcard
)

// hasCredentials reports whether the cluster itself lets a principal log in.
func (d destination) hasCredentials(principal string) bool {
	name := strings.TrimPrefix(principal, "User:")
	if principal == anonymousPrincipal {
		return d.offers(anonymous)
	}
	_, has256 := d.image.ScramCredential(access.SHA256, name)
	_, has512 := d.image.ScramCredential(access.SHA512, name)
	if principal == everyPrincipal || has256 || has512 {
		return true
	}
	for e := range d.image.ACLsOfPrincipal(principal) { // The grant of a User with a certificate or a token suffices.
		grant, _ := access.LoginGrantOf(e)
		if user, _ := grant.User(); user.Type == string(hwv1alpha1.UserCertificate) || user.Type == string(hwv1alpha1.UserServiceAccount) {
			return true
		}
	}
	return false
}

// String summarizes the lockout in a sentence.
func (l Lockout) String() string {
	var parts []string
	if l.NoLogin {
		parts = append(parts, "has no credentials")
	}
	for rest := l.Lost; len(rest) > 0; {
		first := rest[0]
		var names []string
		for ; len(rest) > 0 && rest[0].Operation == first.Operation && rest[0].Resource == first.Resource && rest[0].Host == first.Host; rest = rest[1:] {
			names = append(names, rest[0].Name)
		}
		part := fmt.Sprintf("may not %s %s %s", first.Operation, first.Resource, mirrorplan.List(names))
		if first.Host != "" {
			part += " from " + first.Host
		}
		parts = append(parts, part)
	}
	subject := l.Principal
	if subject == everyPrincipal {
		subject += " (every client)"
	}
	return subject + " " + strings.Join(parts, "; ")
}
