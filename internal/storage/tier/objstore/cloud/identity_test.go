package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

const podToken = "pod-token"

func tokenFile(t *testing.T) string {
	name := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(name, []byte(podToken), 0o600))
	return name
}

// inProcess serves requests for any host without a socket, so that a test can check a provider's real URLs.
type inProcess http.HandlerFunc

func (h inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	response := w.Result()
	response.Request = r
	return response, nil
}

// agent starts a credential agent that requires a header.
func agent(t *testing.T, header, want, response string) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(header) != want {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, response)
	}))
	t.Cleanup(server.Close)
	return server
}

// expectIssuedToken writes twice through connect, and checks that both requests reach a host with the token "issued". Other
// requests go to issuer.
func expectIssuedToken(
	t *testing.T, config Config, files secret, connect func(Config, secret, *http.Client) (bucket, error), host string, issuer http.HandlerFunc,
) {
	t.Helper()
	writes := 0
	b, err := connect(config, files, &http.Client{Transport: inProcess(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Host != host {
			if writes > 0 {
				t.Errorf("%s was requested although a token is cached", r.URL)
			}
			issuer(w, r)
			return
		}
		if r.Header.Get("Authorization") == "Bearer issued" || r.Header.Get("X-Amz-Security-Token") == "issued" {
			writes++
		}
		accept(w, config.Provider)
	})})
	must(t, err)
	for range 2 {
		must(t, b.put(t.Context(), "key", &upload{source: zeros{}}))
	}
	if writes != 2 {
		t.Errorf("%d writes had the token", writes)
	}
}

func clearAWSEnvironment(t *testing.T) {
	for _, name := range []string{"AWS_REGION", "AWS_ROLE_ARN", "AWS_ENDPOINT_URL_STS", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		t.Setenv(name, "")
	}
}

func TestIRSAExchangesThePodsToken(t *testing.T) {
	clearAWSEnvironment(t)
	t.Setenv("AWS_REGION", "eu-west-1")
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/test")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile(t))
	expectIssuedToken(t, Config{Provider: S3, Bucket: "bucket"}, nil, newS3, "bucket.s3.eu-west-1.amazonaws.com", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Host != "sts.eu-west-1.amazonaws.com" || r.FormValue("WebIdentityToken") != podToken {
			t.Errorf("unexpected request to %s with %v", r.URL, r.Form)
		}
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>id</AccessKeyId>
			<SecretAccessKey>key</SecretAccessKey><SessionToken>issued</SessionToken><Expiration>2200-01-01T00:00:00Z</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	})
}

func TestEKSPodIdentityQueriesTheAgent(t *testing.T) {
	clearAWSEnvironment(t)
	config := Config{Provider: S3, Bucket: "bucket", Region: "us-west-2"}
	if _, err := newS3(config, nil, nil); !errors.Is(err, objstore.ErrDenied) {
		t.Errorf("a pod without an identity got %v", err)
	}
	server := agent(t, "Authorization", podToken, `{"AccessKeyId":"id","SecretAccessKey":"key","Token":"issued","Expiration":"2200-01-01T00:00:00Z"}`)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL)
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", tokenFile(t))
	expectIssuedToken(t, config, nil, newS3, "bucket.s3.us-west-2.amazonaws.com", http.NotFound)
}

func TestGKEIdentityQueriesTheMetadataServer(t *testing.T) {
	server := agent(t, "Metadata-Flavor", "Google", `{"access_token":"issued","expires_in":3600}`)
	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	expectIssuedToken(t, Config{Provider: GCS, Bucket: "bucket"}, nil, newGCS, "storage.googleapis.com", http.NotFound)
}

func TestServiceAccountKeyIsExchangedWithGoogleOnly(t *testing.T) {
	files := secret{GoogleCredentialsFile: googleCredentials(t, "service_account")}
	expectIssuedToken(t, Config{Provider: GCS, Bucket: "bucket"}, files, newGCS, "storage.googleapis.com", func(w http.ResponseWriter, r *http.Request) {
		assertion, err := jwt.ParseSigned(r.FormValue("assertion"), []jose.SignatureAlgorithm{jose.RS256})
		must(t, err)
		var claims jwt.Claims
		must(t, assertion.Claims(googleKey().Public(), &claims))
		must(t, claims.Validate(jwt.Expected{Issuer: "test@example.invalid", AnyAudience: jwt.Audience{googleTokenURL}}))
		if r.URL.String() != googleTokenURL || assertion.Headers[0].KeyID != "key-id" {
			t.Errorf("unexpected request to %s with %+v", r.URL, assertion.Headers)
		}
		fmt.Fprint(w, `{"access_token":"issued","expires_in":3600}`)
	})
}

func TestAzureIdentityExchangesThePodsToken(t *testing.T) {
	const authority = "https://login.invalid"
	t.Setenv("AZURE_AUTHORITY_HOST", authority)
	t.Setenv("AZURE_TENANT_ID", "tenant")
	t.Setenv("AZURE_CLIENT_ID", "client")
	t.Setenv("AZURE_FEDERATED_TOKEN_FILE", tokenFile(t))
	t.Setenv("AZURE_REGIONAL_AUTHORITY_NAME", "") // It can enable a lookup in the instance metadata.
	config := Config{Provider: Azure, Bucket: "bucket", Account: "account"}
	expectIssuedToken(t, config, nil, newAzure, "account.blob.core.windows.net", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"issuer":"%[1]s/v2.0","authorization_endpoint":"%[1]s/authorize","token_endpoint":"%[1]s/token"}`, authority+"/tenant")
			return
		}
		if r.FormValue("client_assertion") != podToken || !strings.Contains(r.FormValue("scope"), "https://storage.azure.com/.default") {
			t.Errorf("unexpected request to %s with %v", r.URL, r.Form)
		}
		fmt.Fprint(w, `{"access_token":"issued","expires_in":3600,"token_type":"Bearer"}`)
	})
}

func TestIdentityProvidersResponseIsNoFactAboutAnObject(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	b, err := newGCS(Config{Provider: GCS, Bucket: "bucket"}, nil, &http.Client{Transport: inProcess(http.NotFound)})
	must(t, err)
	if err := b.remove(t.Context(), "key"); !errors.Is(err, objstore.ErrDenied) || describe(err).status != 0 {
		t.Errorf("the request returned %v", err)
	}
}

func TestTokenIsRenewedEarlyAndOutlivesAFailedRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fetches := 0
		var failWith error
		cache := newTokenCache(func(context.Context) (int, time.Time, error) {
			fetches++
			return fetches, time.Now().Add(time.Hour), failWith
		})
		for i, step := range []struct {
			after          time.Duration
			failWith       error
			token, fetches int
		}{
			{0, nil, 1, 1},
			{50 * time.Minute, nil, 1, 1},
			{8 * time.Minute, nil, 2, 2},
			{58 * time.Minute, io.EOF, 2, 3},
			{time.Second, io.EOF, 2, 3},
			{2 * time.Minute, io.EOF, 0, 4},
			{0, nil, 5, 5},
		} {
			virtualtime.Sleep(step.after)
			failWith = step.failWith
			if token, err := cache.get(t.Context()); token != step.token || (err != nil) != (token == 0) || fetches != step.fetches {
				t.Errorf("step %d returned token %d, %v after %d fetches", i, token, err, fetches)
			}
		}
	})
}
