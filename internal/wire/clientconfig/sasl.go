package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func (s settings) sasl() (sasl.Mechanism, error) {
	options := jaasOptions(s["sasl.jaas.config"])
	user, password := cmp.Or(options["username"], s["sasl.username"]), cmp.Or(options["password"], s["sasl.password"])
	var mechanism sasl.Mechanism
	switch strings.ToUpper(cmp.Or(s["sasl.mechanism"], s["sasl.mechanisms"])) {
	case "PLAIN":
		mechanism = plain.Auth{User: user, Pass: password}.AsMechanism()
	case "SCRAM-SHA-256":
		mechanism = scram.Auth{User: user, Pass: password, IsToken: options["tokenauth"] == "true"}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		mechanism = scram.Auth{User: user, Pass: password, IsToken: options["tokenauth"] == "true"}.AsSha512Mechanism()
	case "OAUTHBEARER":
		return s.tokenFile()
	default:
		return nil, errors.New("sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER; GSSAPI and AWS_MSK_IAM are not supported")
	}
	if user == "" || password == "" {
		return nil, errors.New(`no SASL credentials; set username="..." and password="..." in sasl.jaas.config, or sasl.username and sasl.password`)
	}
	return mechanism, nil
}

// tokenFile reads the token for each connection, because the kubelet replaces a projected one.
func (s settings) tokenFile() (sasl.Mechanism, error) {
	const property = "sasl.oauthbearer.token.endpoint.url"
	endpoint, err := url.Parse(s[property])
	if err != nil || endpoint.Scheme != "file" {
		return nil, errors.New("OAUTHBEARER needs a token in a file; set " + property + "=file:///PATH")
	}
	read := func(context.Context) (oauth.Auth, error) {
		token, err := readFile(cmp.Or(endpoint.Path, endpoint.Opaque))
		if err != nil {
			return oauth.Auth{}, fmt.Errorf("%s: %w", property, err)
		}
		return oauth.Auth{Token: strings.TrimSpace(string(token))}, nil
	}
	if _, err := read(context.Background()); err != nil {
		return nil, err
	}
	return oauth.Oauth(read), nil
}

var (
	jaasOption = regexp.MustCompile(`(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+))`)
	jaasEscape = regexp.MustCompile(`\\(.)`)
)

// jaasOptions returns the options of a JAAS login module entry: Module required key="value" ...;
func jaasOptions(entry string) map[string]string {
	options := map[string]string{}
	for _, match := range jaasOption.FindAllStringSubmatch(entry, -1) {
		options[match[1]] = jaasEscape.ReplaceAllString(match[2]+match[3], "$1") + match[4]
	}
	return options
}
