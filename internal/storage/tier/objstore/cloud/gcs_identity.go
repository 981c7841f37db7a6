package cloud

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	// googleTokenURL replaces a key's token_uri, so that a Secret cannot direct requests elsewhere.
	googleTokenURL = "https://oauth2.googleapis.com/token"
	googleScope    = "https://www.googleapis.com/auth/devstorage.read_write"
)

func googleTokens(config Config, files secret, client *http.Client) (*tokenCache[string], error) {
	if files == nil {
		return newTokenCache(gkeToken), nil
	}
	if err := files.require(GoogleCredentialsFile); err != nil {
		return nil, err
	}
	account, err := parseServiceAccount(files[GoogleCredentialsFile])
	if err != nil {
		return nil, err
	}
	return newTokenCache(func(ctx context.Context) (string, time.Time, error) {
		if config.endpointIsProviders() {
			return account.accessToken(ctx, client)
		}
		// An emulator gets a token that is valid for no other audience, and Google is not contacted.
		return account.sign(map[string]any{"aud": config.Endpoint, "sub": account.email})
	}), nil
}

func gkeToken(ctx context.Context) (string, time.Time, error) {
	host := cmp.Or(os.Getenv("GCE_METADATA_HOST"), "169.254.169.254")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet,
		"http://"+host+"/computeMetadata/v1/instance/service-accounts/default/token", nil)
	if err != nil {
		return "", time.Time{}, err
	}
	request.Header.Set("Metadata-Flavor", "Google")
	return requestGoogleToken(newAgentClient(), request)
}

type serviceAccount struct {
	email  string
	signer jose.Signer
}

func parseServiceAccount(data string) (serviceAccount, error) {
	var file struct {
		Type  string
		Email string `json:"client_email"`
		KeyID string `json:"private_key_id"`
		Key   string `json:"private_key"`
	}
	// Other types of credentials name commands to run, files to read and URLs to request.
	if json.Unmarshal([]byte(data), &file) != nil || file.Type != "service_account" {
		return serviceAccount{}, denied("the Secret's %s is not JSON with the type service_account", GoogleCredentialsFile)
	}
	invalid := denied("the Secret's %s needs a client_email and an RSA private_key in PKCS #8", GoogleCredentialsFile)
	block, _ := pem.Decode([]byte(file.Key))
	if block == nil || file.Email == "" {
		return serviceAccount{}, invalid
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return serviceAccount{}, invalid
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: jose.JSONWebKey{Key: key, KeyID: file.KeyID}},
		new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return serviceAccount{}, invalid
	}
	return serviceAccount{file.Email, signer}, nil
}

func (a serviceAccount) sign(claims map[string]any) (string, time.Time, error) {
	// Google rejects a token that was issued in its future, or that is valid for more than 1 hour.
	issued := time.Now().Add(-time.Minute)
	expiry := issued.Add(time.Hour)
	claims["iss"], claims["iat"], claims["exp"] = a.email, issued.Unix(), expiry.Unix()
	token, err := jwt.Signed(a.signer).Claims(claims).Serialize()
	return token, expiry, err
}

// accessToken uses the JWT grant of RFC 7523.
func (a serviceAccount) accessToken(ctx context.Context, client *http.Client) (string, time.Time, error) {
	assertion, _, err := a.sign(map[string]any{"aud": googleTokenURL, "scope": googleScope})
	if err != nil {
		return "", time.Time{}, err
	}
	form := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {assertion}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, googleTokenURL, strings.NewReader(form.Encode()))
	if err != nil {
		return "", time.Time{}, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return requestGoogleToken(client, request)
}

func requestGoogleToken(client *http.Client, request *http.Request) (string, time.Time, error) {
	var response struct {
		Token   string `json:"access_token"`
		Seconds int32  `json:"expires_in"`
	}
	start := time.Now()
	err := callGoogle(client, request, &response)
	if err == nil && response.Token == "" {
		err = &failure{text: "the response has no token"}
	}
	return response.Token, start.Add(time.Duration(response.Seconds) * time.Second), err
}
