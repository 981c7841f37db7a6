package kafkaspec

import (
	"errors"
	"regexp"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// jaasOptions maps the options of Strimzi's OAuth module to the fields of the authentication type oauth, which the API
// version v1 no longer has.
var jaasOptions = map[string]string{
	"oauth.valid.issuer.uri": "validIssuerUri", "oauth.jwks.endpoint.uri": "jwksEndpointUri", "oauth.check.issuer": "checkIssuer",
	"oauth.check.audience": "checkAudience", "oauth.client.id": "clientId", "oauth.client.secret": "clientSecret",
	"oauth.custom.claim.check": "customClaimCheck", "oauth.valid.token.type": "validTokenType",
	"oauth.username.claim": "userNameClaim", "oauth.username.prefix": "userNamePrefix",
	"oauth.fallback.username.claim": "fallbackUserNameClaim", "oauth.fallback.username.prefix": "fallbackUserNamePrefix",
}

var (
	jaasOption = regexp.MustCompile(`([\w.]+)\s*=\s*"([^"\\]*)"`)
	// jaasModule matches what must be left of a configuration without its options.
	jaasModule = regexp.MustCompile(`^\s*[\w.]+\s+required\s*;\s*$`)
)

// convertCustom converts a custom listener that uses only Strimzi's OAuth module.
func convertCustom(f field) (*hwv1alpha1.OIDCProvider, error) {
	if !take[bool](f.at("sasl")) {
		f.warn("does not enable sasl, but clients need a token here")
	}
	config := f.at("listenerConfig")
	text := func(name string) string {
		return strings.TrimSpace(string(take[hwv1alpha1.ConfigValue](config.at(name))))
	}
	jaas := config.at("oauthbearer.sasl.jaas.config")
	config.at("connections.max.reauth.ms").drop(false, "a session ends with its token")
	usable := text("sasl.enabled.mechanisms") == "OAUTHBEARER" &&
		text("oauthbearer.sasl.server.callback.handler.class") == "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler"
	module := text("oauthbearer.sasl.jaas.config")
	for _, name := range config.names() { // Any other config could restrict the clients.
		usable = usable && config.at(name).isHandled()
	}
	if !usable || !jaasModule.MatchString(jaasOption.ReplaceAllString(module, "")) {
		return nil, errors.New("a custom authentication can be converted only if it is Strimzi's OAuth module alone, with quoted options; write the listener yourself")
	}
	fields := map[string]any{}
	for _, option := range jaasOption.FindAllStringSubmatch(module, -1) {
		switch name, value := option[1], option[2]; {
		case name == "oauth.check.audience":
			fields[jaasOptions[name]] = !strings.EqualFold(value, "false")
		case jaasOptions[name] != "":
			fields[jaasOptions[name]] = value
		case strings.HasPrefix(name, "oauth.ssl.truststore."):
			jaas.warn("names a trust store; set the listener's oidc.ca to a Secret with its certificates")
		case name != "unsecuredLoginStringClaim_sub":
			jaas.warn("has the option %s, which was dropped", name)
		}
	}
	jaas.value = fields
	return convertOAuth(jaas)
}
