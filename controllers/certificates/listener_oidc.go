package certificates

import (
	"cmp"
	"encoding/json"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// providerFile describes a listener's OIDC provider to the brokers. It is in their Secrets rather than the ConfigMap,
// because the CAs come from a Secret. While that is unusable, the file has the last CAs that the brokers were given. If
// there are none, the brokers keep the file that they have, if any: the image's public CAs are no substitute.
func (p *planner) providerFile(l hwv1alpha1.Listener, names listenerFileNames) []byte {
	spec := l.OIDC
	provider := nodeapi.OIDCProvider{
		Issuer: spec.Issuer, KeysURL: spec.KeysURL,
		Audiences: spec.Audiences, AllowAnyAudience: spec.AllowAnyAudience, AudienceClaim: spec.AudienceClaim,
	}
	for _, principal := range []*hwv1alpha1.OIDCPrincipal{cmp.Or(spec.Principal, &hwv1alpha1.OIDCPrincipal{Claim: hwv1alpha1.DefaultOIDCClaim}), spec.FallbackPrincipal} {
		if principal != nil {
			provider.Principals = append(provider.Principals, nodeapi.OIDCPrincipal(*principal))
		}
	}
	if spec.Groups != nil {
		provider.Groups = nodeapi.OIDCPrincipal(*spec.Groups)
	}
	if spec.CA != nil {
		stored, storedCAs := p.storedProvider(names)
		if provider.CAs = cmp.Or(p.providerCAs(l), storedCAs); provider.CAs == "" {
			return stored
		}
	}
	content, _ := json.Marshal(provider) // The type has no values that fail to encode.
	return content
}

// storedProvider returns a file that a broker has, preferably one with CAs, and those.
func (p *planner) storedProvider(names listenerFileNames) (file []byte, cas string) {
	for _, h := range p.Holders {
		var stored nodeapi.OIDCProvider
		if content := p.files(h)[names.oidc]; cas == "" && json.Unmarshal(content, &stored) == nil {
			file, cas = content, stored.CAs
		}
	}
	return file, cas
}

// providerCAs returns the supplied CAs, or "" if they are unusable.
func (p *planner) providerCAs(l hwv1alpha1.Listener) (cas string) {
	key := cmp.Or(l.OIDC.CA.Key, mtls.CAFile)
	p.validate(fmt.Sprintf("oidc.ca of listener %s", l.Name), &l.OIDC.CA.SecretReference, func(data map[string][]byte) error {
		if len(data[key]) > pki.MaxSuppliedBytes {
			return fmt.Errorf("%s has %d bytes, and the limit is %d", key, len(data[key]), pki.MaxSuppliedBytes)
		}
		// They need not be CAs, because a provider's self-signed certificate can be trusted directly.
		supplied, err := pki.ParseBundleIn(data, key)
		if err != nil {
			return err
		}
		cas = string(supplied.PEM())
		return nil
	})
	return cas
}
