package node

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
)

func TestSecurityValidation(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Security)
		want   string
	}{
		"all settings":              {func(*Security) {}, ""},
		"no settings":               {func(s *Security) { *s = Security{} }, ""},
		"TLS only for clients":      {func(s *Security) { s.PeerTLS, s.Authorization = PeerTLSOff, AuthorizationOff }, ""},
		"no ReplicaSet":             {func(s *Security) { s.ReplicaSet = "" }, "require --replicaset"},
		"no namespace":              {func(s *Security) { s.ReplicaSet = "logs" }, `--replicaset: "logs" is not of the form`},
		"no directory":              {func(s *Security) { s.TLSDir = "" }, "set --tls-dir"},
		"misspelled stage":          {func(s *Security) { s.PeerTLS = "Require" }, `--peer-tls must be off, accept, prefer or require, got "Require"`},
		"misspelled mode":           {func(s *Security) { s.Authorization = "on" }, `--authorization must be off, audit or enforce, got "on"`},
		"ACLs with plaintext peers": {func(s *Security) { s.PeerTLS = PeerTLSPrefer }, "requires --peer-tls=require"},
		"super user without a type": {func(s *Security) { s.SuperUsers = []string{"admin"} }, "must have the form User:NAME"},
		"viewer as a super user":    {func(s *Security) { s.SuperUsers = []string{"Viewer:viewer"} }, "must have the form User:NAME"},
		"too many super users":      {func(s *Security) { s.SuperUsers = slices.Repeat(s.SuperUsers, 33) }, "the limit is 32"},
	} {
		config := validConfig()
		config.Security = Security{
			ReplicaSet: "shop/logs", TLSDir: "/tls", PeerTLS: PeerTLSRequire, Authorization: AuthorizationEnforce,
			SuperUsers: []string{"User:CN=admin,O=shop"}, ServiceAccountKeysFile: "/keys.json",
		}
		c.change(&config.Security)
		if err := config.Validate(); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestRunDoesNotFallBackToPlaintext(t *testing.T) {
	for _, security := range []Security{{PeerTLS: PeerTLSRequire}, {PeerTLS: "Require", ReplicaSet: "shop/logs", TLSDir: t.TempDir()}} {
		config := combinedConfig(emptyCluster(t))
		config.Security = security
		if err := Run(t.Context(), config, slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), "--peer-tls") {
			t.Errorf("%+v: got %v", security, err)
		}
	}
}
