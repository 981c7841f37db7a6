package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestClientListenersAreValidated(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config, *ClientListener)
		want   string
	}{
		"SCRAM without TLS":  {func(_ *Config, l *ClientListener) { l.Mechanisms = []string{"SCRAM-SHA-512", "SCRAM-SHA-256"} }, ""},
		"address file":       {func(_ *Config, l *ClientListener) { l.Advertised, l.AdvertisedFile = "", "/address" }, ""},
		"no data role":       {func(c *Config, _ *ClientListener) { c.Data = false }, "requires the data role"},
		"lowercase name":     {func(_ *Config, l *ClientListener) { l.Name = "client" }, "capital letters"},
		"reserved name":      {func(_ *Config, l *ClientListener) { l.Name = "INTERNAL" }, "reserved"},
		"name twice":         {func(c *Config, l *ClientListener) { c.ClientListeners = append(c.ClientListeners, *l) }, "used twice"},
		"too many":           {func(c *Config, _ *ClientListener) { c.ClientListeners = make([]ClientListener, 17) }, "the limit is 16"},
		"no address":         {func(_ *Config, l *ClientListener) { l.Address = "" }, "must be host:port"},
		"not advertised":     {func(_ *Config, l *ClientListener) { l.Advertised = "" }, "exactly one of"},
		"advertised twice":   {func(_ *Config, l *ClientListener) { l.AdvertisedFile = "/address" }, "exactly one of"},
		"wildcard":           {func(_ *Config, l *ClientListener) { l.Advertised = "[::]:9096" }, "can connect to"},
		"no certificate":     {func(_ *Config, l *ClientListener) { l.TLS = true }, "set --tls-dir"},
		"unknown mechanism":  {func(_ *Config, l *ClientListener) { l.Mechanisms = []string{"GSSAPI"} }, "unknown mechanism"},
		"empty mechanism":    {func(_ *Config, l *ClientListener) { l.Mechanisms = []string{""} }, "unknown mechanism"},
		"unencrypted PLAIN":  {func(_ *Config, l *ClientListener) { l.Mechanisms = []string{"PLAIN"} }, "add tls"},
		"unencrypted tokens": {func(_ *Config, l *ClientListener) { l.Mechanisms = []string{"OAUTHBEARER"} }, "add tls"},
		"certificates only":  {func(_ *Config, l *ClientListener) { l.ClientCertificates = true }, "client-certificates requires tls"},
		"certificates and SASL": {func(_ *Config, l *ClientListener) {
			l.ClientCertificates, l.Mechanisms = true, []string{"SCRAM-SHA-512"}
		}, "cannot be combined"},
	} {
		cfg := validConfig()
		cfg.ExternalListener, cfg.AdvertisedExternal = "", ""
		cfg.ClientListeners = []ClientListener{{Name: "CLIENT_9096", Address: ":9096", Advertised: "n3:9096"}}
		c.change(&cfg, &cfg.ClientListeners[0])
		if err := cfg.Validate(); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestListenersAreRegisteredWithKafkasSecurityProtocols(t *testing.T) {
	scram := []string{"SCRAM-SHA-512"}
	cfg := Config{Data: true, ClientListeners: []ClientListener{
		{}, {TLS: true}, {TLS: true, ClientCertificates: true}, {Mechanisms: scram}, {TLS: true, Mechanisms: scram},
	}}
	listeners := cfg.advertisedListeners()
	for i, want := range []int16{0, 1, 1, 2, 3} {
		if got := int16(listeners[i].SecurityProtocol); got != want {
			t.Errorf("%+v has protocol %d, want %d", cfg.ClientListeners[i], got, want)
		}
	}
}
