package certificates

import (
	"cmp"
	"encoding/json"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/mtls"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/pki"
)

// providerFile describes a listener's OIDC provider to the brokers. It is in their Secrets rather than the ConfigMap,
// because the CAs come from a Secret. While that is unusable, the file has the last CAs that the brokers were given. It
// is nil if there are none: the image's public CAs are no substitute.
func (p *planner) providerFile(l hwv1alpha1.Listener, names listenerFileNames) []byte {
	spec := l.OIDC
	provider := nodeapi.OIDCProvider{Issuer: spec.Issuer, KeysURL: spec.KeysURL, Audiences: spec.Audiences, AllowAnyAudience: spec.AllowAnyAudience}
	for _, principal := range []*hwv1alpha1.OIDCPrincipal{cmp.Or(spec.Principal, &hwv1alpha1.OIDCPrincipal{Claim: "sub"}), spec.FallbackPrincipal} {
		if principal != nil {
			provider.Principals = append(provider.Principals, nodeapi.OIDCPrincipal(*principal))
		}
	}
	if spec.CA != nil {
		if provider.CAs = p.providerCAs(l, names); provider.CAs == "" {
			return nil
		}
	}
	content, _ := json.Marshal(provider) // The type has no values that fail to encode.
	return content
}

func (p *planner) providerCAs(l hwv1alpha1.Listener, names listenerFileNames) (cas string) {
	for _, h := range p.Holders {
		var stored nodeapi.OIDCProvider
		if json.Unmarshal(p.files(h)[names.oidc], &stored) == nil {
			cas = cmp.Or(cas, stored.CAs)
		}
	}
	key := cmp.Or(l.OIDC.CA.Key, mtls.CAFile)
	p.validate(fmt.Sprintf("oidc.ca of listener %s", l.Name), &l.OIDC.CA.SecretReference, func(data map[string][]byte) error {
		if len(data[key]) > pki.MaxSuppliedBytes {
			return fmt.Errorf("%s has %d bytes, and the limit is %d", key, len(data[key]), pki.MaxSuppliedBytes)
		}
		// They need not be CAs, because a provider's self-signed certificate can be trusted directly.
		supplied, err := pki.ParseBundle(data[key])
		if err != nil {
			return fmt.Errorf("%s %w", key, err)
		}
		cas = string(supplied.PEM())
		return nil
	})
	return cas
}
