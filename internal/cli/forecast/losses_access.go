package forecast

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

func (l *losses) compareAccess(before, after *hwv1alpha1.ReplicaSet) {
	was, is := before.Spec, after.Spec
	l.add(is.Hibernate && !was.Hibernate, AccessCut, "hibernation disconnects all clients")
	l.add(is.Queues != nil && !is.Queues.Enabled && hasQueues(before), AccessCut, "all share consumers are rejected")
	if ca := specs.TLS(after).ClientsCA; ca != nil && ca.RevokeAt != nil {
		previous := cmp.Or(specs.TLS(before).ClientsCA, &hwv1alpha1.CertificateAuthority{})
		l.add(!ca.RevokeAt.Equal(previous.RevokeAt), AccessCut, "client certificates from a revoked clients CA are rejected")
	}

	switch enforced, enforces := before.EnforcesACLs(), after.EnforcesACLs(); {
	case enforced && enforces:
		l.compareGrants(before.EffectiveAuthorization().SuperUsers, after.EffectiveAuthorization().SuperUsers, "ACLs no longer restrict %s", "ACLs now restrict %s")
	case enforced != enforces:
		l.add(enforced, AccessOpened, "ACLs are no longer enforced, so every client may read, write and delete everything")
		l.add(enforces, AccessCut, "ACLs are enforced, so requests that no ACL allows are rejected")
	}
	ranges := wantsHostRanges(after) && !wantsHostRanges(before) && !before.Status.ACLHostRanges
	l.add(ranges, AccessOpened, "any stored Allow ACL for a CIDR range takes effect")
	l.add(ranges, AccessCut, "any stored Deny ACL for a CIDR range takes effect")

	if from, to := was.NetworkPolicy, is.NetworkPolicy; from != nil && to != nil {
		l.compareGrants(texts(from.AdminPeers), texts(to.AdminPeers), "the admin ports admit %s", "the admin ports no longer admit %s")
		l.compareGrants(texts(from.MeshPeers), texts(to.MeshPeers), "the mesh tunnel to all ports admits %s", "the mesh tunnel no longer admits %s")
		l.compareGrants(texts(from.MetricsPeers), texts(to.MetricsPeers), "the metrics port admits %s", "the metrics port no longer admits %s")
	} else {
		l.add(from != nil, AccessOpened, "the NetworkPolicy is deleted, so every source may connect to every port")
		l.add(to != nil, AccessCut, "the new NetworkPolicy blocks the sources that it does not list")
	}

	// Clients know a listener by its port, whatever its name.
	old := before.EffectiveListeners()
	for _, to := range after.EffectiveListeners() {
		if i := slices.IndexFunc(old, func(from hwv1alpha1.Listener) bool { return from.Port == to.Port }); i >= 0 {
			l.compareListener(old[i], to)
			l.compareRoutes(before, old[i], to)
			old = slices.Delete(old, i, i+1)
			continue
		}
		l.add(true, AccessOpened, "new %s listener %s on port %d admits %s", to.Type, to.Name, to.Port, strings.Join(clientsOf(to), ", "))
	}
	for _, from := range old {
		l.add(true, AccessCut, "listener %s on port %d is removed", from.Name, from.Port)
	}
}

func (l *losses) compareListener(from, to hwv1alpha1.Listener) {
	name := "listener " + to.Name
	l.add(from.TLS && !to.TLS, AccessOpened, "%s is no longer encrypted", name)
	l.add(from.TLS != to.TLS, AccessCut, "the clients of %s must change their security protocol", name)
	l.add(!isPublic(from) && isPublic(to), AccessOpened, "%s is reachable from outside Kubernetes", name)
	l.add(from.Type != to.Type, AccessCut, "the addresses of %s change from type %s to %s", name, from.Type, to.Type)
	l.add(from.BootstrapAlias != "" && from.BootstrapAlias != to.BootstrapAlias, AccessCut, "%s loses the address %s:%d", name, from.BootstrapAlias, from.Port)
	was, is := certificateSource(from), certificateSource(to)
	l.add(from.TLS && to.TLS && was != is, AccessCut, "the certificates of %s come from %s instead of %s; clients must trust their CA", name, is, was)
	if from.OIDC != nil && to.OIDC != nil {
		l.compareProvider(name, from.OIDC, to.OIDC)
	}
	admits, rejects := name+" admits %s", name+" no longer admits %s"
	l.compareGrants(clientsOf(from), clientsOf(to), admits, rejects)
	l.compareSources(texts(from.NetworkPolicyPeers), texts(to.NetworkPolicyPeers), admits, rejects)
	if isPublic(from) && isPublic(to) {
		l.compareSources(sourceRanges(from), sourceRanges(to), name+" admits %s from outside", name+" no longer admits %s from outside")
	}
}

func certificateSource(l hwv1alpha1.Listener) string {
	switch {
	case l.Issuer != nil:
		return "the CA in Secret " + string(l.Issuer.Secret.Name)
	case l.Certificate != nil:
		return "Secret " + string(l.Certificate.Name)
	}
	return "the cluster CA"
}

func (l *losses) compareProvider(name string, from, to *hwv1alpha1.OIDCProvider) {
	admits, rejects := name+" admits tokens %s", name+" no longer admits tokens %s"
	l.compareGrants([]string{tokenSource(from)}, []string{tokenSource(to)}, admits, rejects)
	if from.AllowAnyAudience || to.AllowAnyAudience {
		l.add(!from.AllowAnyAudience, AccessOpened, admits, "for any audience")
		l.add(!to.AllowAnyAudience, AccessCut, rejects, "for audiences other than "+strings.Join(audiencesOf(to), ", "))
	} else {
		l.compareGrants(audiencesOf(from), audiencesOf(to), name+" admits tokens for %s", name+" no longer admits tokens for %s")
	}
	bySubject := &hwv1alpha1.OIDCPrincipal{Claim: hwv1alpha1.DefaultOIDCClaim}
	remapped := *cmp.Or(from.Principal, bySubject) != *cmp.Or(to.Principal, bySubject) || !ptr.Equal(from.FallbackPrincipal, to.FallbackPrincipal)
	l.add(remapped, AccessOpened, "the tokens on %s map to other principals, and gain their ACLs", name)
	l.add(remapped, AccessCut, "the tokens on %s lose the ACLs of their current principals", name)
}

func audiencesOf(p *hwv1alpha1.OIDCProvider) (audiences []string) {
	if p.AudienceClaim == "" || p.AudienceClaim == "aud" {
		return p.Audiences
	}
	for _, audience := range p.Audiences {
		audiences = append(audiences, p.AudienceClaim+"="+audience)
	}
	return audiences
}

func tokenSource(p *hwv1alpha1.OIDCProvider) string {
	if p.KeysURL == "" {
		return "from " + p.Issuer
	}
	return "from " + p.Issuer + " with the keys at " + p.KeysURL
}

func isPublic(l hwv1alpha1.Listener) bool {
	return l.Type == hwv1alpha1.ListenerNodePort || l.Type == hwv1alpha1.ListenerLoadBalancer || l.Type.Routed()
}

func clientsOf(l hwv1alpha1.Listener) (clients []string) {
	if len(l.Authentication) == 0 {
		return []string{"anonymous clients"}
	}
	for _, method := range l.Authentication {
		clients = append(clients, string(method)+" logins")
	}
	if l.ClientCA != nil {
		clients = append(clients, "certificates from the CAs in Secret "+string(l.ClientCA.Name))
	}
	return clients
}

func sourceRanges(l hwv1alpha1.Listener) []string {
	return texts(cmp.Or(l.Service, &hwv1alpha1.ListenerService{}).LoadBalancerSourceRanges)
}

// compareSources is compareGrants for lists that admit every source when they are empty.
func (l *losses) compareSources(before, after []string, opened, cut string) {
	if len(before) > 0 && len(after) > 0 {
		l.compareGrants(before, after, opened, cut)
		return
	}
	l.add(len(before) > 0, AccessOpened, opened, "every source")
	l.add(len(after) > 0, AccessCut, cut, "sources other than "+strings.Join(after, ", "))
}

// compareGrants reports the added entries with the format opened, and the removed ones with cut.
func (l *losses) compareGrants(before, after []string, opened, cut string) {
	added, removed := without(after, before), without(before, after)
	l.add(len(added) > 0, AccessOpened, opened, strings.Join(added, ", "))
	l.add(len(removed) > 0, AccessCut, cut, strings.Join(removed, ", "))
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(others, s) })
}

func texts[T any](items []T) (all []string) {
	for _, item := range items {
		content, _ := json.Marshal(item) // API types always encode.
		all = append(all, string(content))
	}
	return all
}

// compareUser takes a nil before for a new User.
func (l *losses) compareUser(before, after *hwv1alpha1.User) {
	var old []hwv1alpha1.ACLRule
	if before != nil {
		old = before.Spec.ACLs
		l.add(before.SecretName() != after.SecretName(), AccessCut, "Secret %s is deleted; its clients must mount %s", before.SecretName(), after.SecretName())
		was, is := passwordSource(before), passwordSource(after)
		l.add(is != "" && is != was, AccessCut, "the password comes from another source; if it differs, clients with the old one are rejected")
	}
	l.compareGrants(aclTexts(old, false), aclTexts(after.Spec.ACLs, false), "its ACLs allow %s", "its ACLs no longer list %s")
	l.compareGrants(aclTexts(after.Spec.ACLs, true), aclTexts(old, true), "its ACLs no longer deny %s", "its ACLs deny %s")
}

// passwordSource is empty without a reference. The operator then keeps the current password.
func passwordSource(u *hwv1alpha1.User) string {
	if ref := u.Spec.Authentication.PasswordSecretRef; ref != nil {
		return string(ref.Name) + "/" + cmp.Or(ref.Key, hwv1alpha1.UserKeyPassword)
	}
	return ""
}

// aclTexts describes each operation of the rules that deny, or of those that allow.
func aclTexts(rules []hwv1alpha1.ACLRule, deny bool) (all []string) {
	for _, r := range rules {
		if (r.Permission == hwv1alpha1.PermissionDeny) != deny {
			continue
		}
		resource := strings.TrimSpace(fmt.Sprint(r.Resource.Type, " ", r.Resource.Name))
		if r.Resource.PatternType == hwv1alpha1.PatternPrefixed {
			resource += "*"
		}
		if r.Host != "" && r.Host != "*" {
			resource += " from " + r.Host
		}
		for _, operation := range r.Operations {
			all = appendNew(all, fmt.Sprintf("%s on %s", operation, resource))
		}
	}
	return all
}
