package omission

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/specs"
)

type listener = hwv1alpha1.Listener

// addAccess starts with clientAccess, whose release lets the defaults replace the listeners and authorization.
func (fs *fields) addAccess(was record, is *spec) {
	staysOpen := was.ClientAccess == hwv1alpha1.ClientAccessOpen && is.ClientAccess == ""
	fs.add(staysOpen, clientAccessField, hwv1alpha1.ClientAccessOpen, hwv1alpha1.ClientAccessAuthenticated,
		func(s *spec) { s.ClientAccess = hwv1alpha1.ClientAccessOpen })
	fs.add(was.Authorization != nil && is.Authorization == nil, "spec.authorization", "", "{mode: Disabled}",
		func(s *spec) { s.Authorization = was.Authorization })
	fs.add(was.NetworkPolicy != nil && is.NetworkPolicy == nil, "spec.networkPolicy", "", disabled,
		func(s *spec) { s.NetworkPolicy = was.NetworkPolicy })

	byDefault := fmt.Sprintf("[{name: tls, port: %d, tls: true}]", hwv1alpha1.DefaultPort)
	if staysOpen || is.ClientAccess == hwv1alpha1.ClientAccessOpen {
		byDefault = fmt.Sprintf("[{name: internal, port: %d, tls: false, authentication: [None]}] with clientAccess: Open", hwv1alpha1.DefaultOpenPort)
	}
	fs.add(len(was.Listeners) > 0 && is.Listeners == nil, "spec.listeners", "", byDefault, func(s *spec) { s.Listeners = &was.Listeners })

	policy := cmp.Or(is.NetworkPolicy, was.NetworkPolicy)
	for i, to := range is.DeclaredListeners() {
		from, existed := predecessor(was.Listeners, to)
		if !existed && staysOpen && (len(was.Listeners) > 0 || to.Port != hwv1alpha1.DefaultOpenPort) {
			// The manifest describes a closed cluster, so a held Open must not make its new listener anonymous.
			from.Authentication = []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}
		}
		row := listenerRows{fs, i, "spec.listeners[" + to.Name + "]."}
		row.addLogins(from, to, staysOpen || is.ClientAccess == hwv1alpha1.ClientAccessOpen)
		row.addSources(from, to, policy != nil && ptr.Deref(policy.Enabled, true))
	}
}

// predecessor finds a listener by its port, as clients do, or else by its name.
func predecessor(earlier []listener, l listener) (_ listener, found bool) {
	i := slices.IndexFunc(earlier, func(e listener) bool { return e.Port == l.Port })
	if i < 0 {
		i = slices.IndexFunc(earlier, func(e listener) bool { return e.Name == l.Name })
	}
	if i < 0 {
		return listener{}, false
	}
	return earlier[i], true
}

// listenerRows adds the fields of one listener.
type listenerRows struct {
	all   *fields
	index int
	path  string
}

func (r listenerRows) add(omitted bool, name string, was, confirm any, restore func(*listener)) {
	r.all.add(omitted, r.path+name, was, confirm, func(s *spec) { restore(&s.DeclaredListeners()[r.index]) })
}

func (r listenerRows) addLogins(from, to listener, open bool) {
	byDefault := "[ScramSHA512]"
	if open {
		byDefault = "[None] with clientAccess: Open"
	}
	r.add(len(from.Authentication) > 0 && len(to.Authentication) == 0, "authentication", from.Authentication, byDefault, func(l *listener) {
		l.Authentication, l.OIDC, l.ClientCA = from.Authentication, from.OIDC, from.ClientCA
		l.TLS = l.TLS || slices.ContainsFunc(from.Authentication, needsTLS)
	})
	was, is := from.OIDC, to.OIDC
	if was == nil || is == nil {
		return
	}
	r.add(was.AudienceClaim != "" && is.AudienceClaim == "", "oidc.audienceClaim", was.AudienceClaim, "aud",
		func(l *listener) { l.OIDC.AudienceClaim = was.AudienceClaim })
	r.add(was.KeysURL != "" && is.KeysURL == "" && was.Issuer == is.Issuer, "oidc.keysURL", "", "the jwks_uri of the issuer",
		func(l *listener) { l.OIDC.KeysURL = was.KeysURL })
}

func needsTLS(m hwv1alpha1.AuthenticationMethod) bool {
	return m != hwv1alpha1.AuthenticationScramSHA512 && m != hwv1alpha1.AuthenticationScramSHA256 && m != hwv1alpha1.AuthenticationNone
}

func (r listenerRows) addSources(from, to listener, hasPolicy bool) {
	r.add(hasPolicy && len(from.NetworkPolicyPeers) > 0 && len(to.NetworkPolicyPeers) == 0, "networkPolicyPeers", "",
		"[{namespaceSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}]", func(l *listener) { l.NetworkPolicyPeers = from.NetworkPolicyPeers })
	if to.Type != hwv1alpha1.ListenerLoadBalancer {
		return
	}
	was, is := ptr.Deref(from.Service, hwv1alpha1.ListenerService{}), ptr.Deref(to.Service, hwv1alpha1.ListenerService{})
	r.add(len(was.LoadBalancerSourceRanges) > 0 && len(is.LoadBalancerSourceRanges) == 0, "service.loadBalancerSourceRanges", "", "[0.0.0.0/0]",
		func(l *listener) { allocate(&l.Service).LoadBalancerSourceRanges = was.LoadBalancerSourceRanges })
	// The class of a Service is immutable, and no value selects the default one.
	r.add(was.LoadBalancerClass != "" && is.LoadBalancerClass == "", "service.loadBalancerClass", was.LoadBalancerClass,
		"type: Internal, and then LoadBalancer again,", func(l *listener) { allocate(&l.Service).LoadBalancerClass = was.LoadBalancerClass })
	for _, key := range loss.RestrictingAnnotations {
		r.addAnnotation(from, to, key)
	}
}

// addAnnotation adds the places in which a listener had an annotation. The brokers share one row, because there can be hundreds.
func (r listenerRows) addAnnotation(from, to listener, key string) {
	name, public := "annotations["+key+"]", fmt.Sprintf("%q", loss.PublicValue(key))
	omitted := func(id int32) (hwv1alpha1.AnnotationText, bool) {
		value, had := loss.OwnAnnotations(from, id)[key]
		_, has := loss.OwnAnnotations(to, id)[key]
		return value, had && !has
	}

	shared, had := ptr.Deref(from.Service, hwv1alpha1.ListenerService{}).Annotations[key]
	_, has := ptr.Deref(to.Service, hwv1alpha1.ListenerService{}).Annotations[key]
	r.add(had && !has, "service."+name, shared, public, func(l *listener) { annotate(&allocate(&l.Service).ServiceMetadata, key, shared) })

	bootstrap, had := omitted(specs.Bootstrap)
	r.add(had, "bootstrap."+name, bootstrap, public, func(l *listener) { annotate(&allocate(&l.Bootstrap).ServiceMetadata, key, bootstrap) })

	brokers := slices.DeleteFunc(slices.Clone(from.Brokers), func(b hwv1alpha1.ListenerBroker) bool {
		_, had := omitted(b.ID)
		return !had
	})
	r.add(len(brokers) > 0, "brokers[*]."+name, "", public, func(l *listener) {
		for _, was := range brokers {
			i := slices.IndexFunc(l.Brokers, func(b hwv1alpha1.ListenerBroker) bool { return b.ID == was.ID })
			if i < 0 {
				i = len(l.Brokers)
				l.Brokers = append(l.Brokers, hwv1alpha1.ListenerBroker{ID: was.ID})
			}
			annotate(&l.Brokers[i].ServiceMetadata, key, was.Annotations[key])
		}
	})
}

func annotate(service *hwv1alpha1.ServiceMetadata, key string, value hwv1alpha1.AnnotationText) {
	if service.Annotations == nil {
		service.Annotations = map[string]hwv1alpha1.AnnotationText{}
	}
	service.Annotations[key] = value
}
