package loss

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Queues compares spec.queues with the state of the cluster.
func Queues(before, after *resolved.ReplicaSet) List {
	was, is := before.Status.Queues, after.Spec.Queues
	return If(is != nil && !is.Enabled && was != nil && was.Enabled, AccessCut, "all share consumers are rejected")
}

// Revocation compares the requests to revoke the clients CA.
func Revocation(before, after *resolved.ReplicaSet) List {
	none := &hwv1alpha1.CertificateAuthority{}
	was, is := cmp.Or(specs.TLS(before).ClientsCA, none).RevokeAt, cmp.Or(specs.TLS(after).ClientsCA, none).RevokeAt
	return If(is != nil && !is.Equal(was), AccessCut, "client certificates from a revoked clients CA are rejected")
}

// Authorization compares whether and how ACLs apply.
func Authorization(before, after *resolved.ReplicaSet) (l List) {
	switch enforced, enforces := before.EnforcesACLs(), after.EnforcesACLs(); {
	case enforced && enforces:
		l.compareGrants(before.EffectiveAuthorization().SuperUsers, after.EffectiveAuthorization().SuperUsers, "ACLs no longer restrict %s", "ACLs now restrict %s")
	case enforced != enforces:
		l.add(enforced, AccessOpened, "ACLs are no longer enforced, so every client may read, write and delete everything")
		l.add(enforces, AccessCut, "ACLs are enforced, so requests that no ACL allows are rejected")
	}
	hostRanges := after.EffectiveAuthorization().HostRanges && !before.EffectiveAuthorization().HostRanges && !before.Status.ACLHostRanges
	l.add(hostRanges, AccessOpened, "any stored Allow ACL for a CIDR range takes effect")
	l.add(hostRanges, AccessCut, "any stored Deny ACL for a CIDR range takes effect")
	return l
}

// NetworkPolicy compares the sources that may connect to the ports that are not listeners.
func NetworkPolicy(before, after *resolved.ReplicaSet) (l List) {
	if from, to := before.Spec.NetworkPolicy, after.Spec.NetworkPolicy; from != nil && to != nil {
		l.compareGrants(texts(from.AdminPeers), texts(to.AdminPeers), "the admin ports admit %s", "the admin ports no longer admit %s")
		l.compareGrants(texts(from.MeshPeers), texts(to.MeshPeers), "the mesh tunnel to all ports admits %s", "the mesh tunnel no longer admits %s")
		l.compareGrants(texts(from.MetricsPeers), texts(to.MetricsPeers), "the metrics port admits %s", "the metrics port no longer admits %s")
	} else {
		l.add(from != nil, AccessOpened, "the NetworkPolicy is deleted, so every source may connect to every port")
		l.add(to != nil, AccessCut, "the new NetworkPolicy blocks the sources that it does not list")
	}
	return l
}

// Listeners compares the listeners by their ports, as clients know them, whatever their names.
func Listeners(before, after *resolved.ReplicaSet) (l List) {
	old := before.EffectiveListeners()
	for _, to := range after.EffectiveListeners() {
		if i := slices.IndexFunc(old, func(from hwv1alpha1.Listener) bool { return from.Port == to.Port }); i >= 0 {
			l.compareListener(after, old[i], to)
			l.compareRoutes(before, old[i], to)
			old = slices.Delete(old, i, i+1)
			continue
		}
		l.add(true, AccessOpened, "new %s listener %s on port %d admits %s", to.Type, to.Name, to.Port, strings.Join(clientsOf(to), ", "))
	}
	for _, from := range old {
		l.add(true, AccessCut, "listener %s on port %d is removed", from.Name, from.Port)
	}
	return l
}

func (l *List) compareListener(rs *resolved.ReplicaSet, from, to hwv1alpha1.Listener) {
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
	l.compareGrants(clientsOf(from), clientsOf(to), name+" admits %s", name+" no longer admits %s")
	l.compareSources(rs, name, from, to)
}

// compareRoutes reports changed parents, and the first address that a listener's routes lose.
func (l *List) compareRoutes(rs *resolved.ReplicaSet, from, to hwv1alpha1.Listener) {
	if from.Type != to.Type || !to.Type.Routed() {
		return
	}
	name := "listener " + to.Name
	l.compareGrants(texts(from.ParentRefs), texts(to.ParentRefs), name+" is reachable through %s", name+" is no longer reachable through %s")
	for _, id := range append([]int32{specs.Bootstrap}, rs.BrokerIDs()...) {
		service := specs.ExternalService(rs, to, id)
		was := specs.JoinAddress(specs.ExternalAddress(from, id, service))
		if is := specs.JoinAddress(specs.ExternalAddress(to, id, service)); is != "" && is != was {
			l.add(true, AccessCut, "%s moves to addresses such as %s, and its previous ones stop working", name, is)
			return
		}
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

func (l *List) compareProvider(name string, from, to *hwv1alpha1.OIDCProvider) {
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
	regrouped := !ptr.Equal(from.Groups, to.Groups)
	l.add(regrouped && to.Groups != nil, AccessOpened, "the tokens on %s gain the ACLs of the groups that oidc.groups selects", name)
	l.add(regrouped && from.Groups != nil, AccessCut, "the tokens on %s lose the ACLs of their current groups", name)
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

// compareGrants reports the added entries with the format opened, and the removed ones with cut.
func (l *List) compareGrants(before, after []string, opened, cut string) {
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
