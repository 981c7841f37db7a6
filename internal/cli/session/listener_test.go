package session

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

type methods = []hwv1alpha1.AuthenticationMethod

func TestTheFirstListenerThatFitsIsChosen(t *testing.T) {
	rs := replicaSet("logs")
	add := func(name string, state hwv1alpha1.ListenerState, tls bool, accepted ...hwv1alpha1.AuthenticationMethod) {
		rs.Status.Listeners = append(rs.Status.Listeners, hwv1alpha1.ListenerStatus{
			Name: name, State: state, Security: &hwv1alpha1.ListenerSecurity{TLS: tls, Authentication: accepted},
		})
	}
	add("new", hwv1alpha1.ListenerPending, true, hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationServiceAccount)
	add("old", hwv1alpha1.ListenerRemoving, false)
	add("sasl", hwv1alpha1.ListenerReady, false, hwv1alpha1.AuthenticationScramSHA512)
	add("tls", hwv1alpha1.ListenerReady, true, hwv1alpha1.AuthenticationScramSHA512)
	add("sso", hwv1alpha1.ListenerReady, true, hwv1alpha1.AuthenticationOIDC)
	scram, token := methods{hwv1alpha1.AuthenticationScramSHA512}, methods{hwv1alpha1.AuthenticationServiceAccount, hwv1alpha1.AuthenticationOIDC}
	for _, test := range []struct {
		flag string
		can  abilities
		want string // a listener, or a part of the error
	}{
		{"", abilities{}, "old"},
		{"", abilities{methods: scram}, "sasl"},
		{"", abilities{methods: scram, tls: new(true)}, "tls"},
		{"new", abilities{methods: scram}, "new"},
		{"", abilities{methods: methods{hwv1alpha1.AuthenticationServiceAccount}}, "new"},
		{"", abilities{methods: methods{hwv1alpha1.AuthenticationCertificate}}, "no listener of ReplicaSet logs accepts the credentials of User a"},
		{"", abilities{methods: token}, "new"},
		{"sso", abilities{methods: token}, "sso"},
		{"old", abilities{methods: scram}, "listener old does not accept the credentials of User a"},
		{"tls", abilities{}, "listener tls does not accept anonymous clients; pass --user"},
		{"typo", abilities{}, `no listener "typo"` + "\nListeners: new (TLS, ScramSHA512 or ServiceAccount); old (plaintext, no authentication)"},
	} {
		c := &credentials{abilities: test.can}
		if len(c.methods) > 0 {
			c.source = "User a"
		}
		l, err := chooseListener(rs, test.flag, c)
		if l.name != test.want && (ExitCode(err) != ExitUsage || !strings.Contains(test.want, " ") || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("--listener=%s with %v: got %q, %v; want %q", test.flag, test.can.methods, l.name, err, test.want)
		}
	}
}
