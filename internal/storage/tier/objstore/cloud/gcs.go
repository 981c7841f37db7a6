package cloud

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// gcsBucket calls the JSON API directly, because Google's SDK links gRPC and its service mesh.
type gcsBucket struct {
	client         *http.Client
	endpoint, name string
	tokens         *tokenCache[string]
}

func newGCS(config Config, files secret, client *http.Client) (bucket, error) {
	tokens, err := googleTokens(config, files, client)
	if err != nil {
		return nil, err
	}
	endpoint := strings.TrimRight(cmp.Or(config.Endpoint, "https://storage.googleapis.com"), "/")
	return gcsBucket{client, endpoint, config.Bucket, tokens}, nil
}

func (b gcsBucket) objectsPath() string { return "/storage/v1/b/" + b.name + "/o" }

func (b gcsBucket) objectPath(key string) string { return b.objectsPath() + "/" + url.PathEscape(key) }

func (b gcsBucket) newRequest(ctx context.Context, method, path string, query url.Values) (*http.Request, error) {
	token, err := b.tokens.get(ctx)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, b.endpoint+path, nil)
	if err != nil {
		return nil, err
	}
	request.URL.RawQuery = query.Encode()
	request.Header.Set("Authorization", "Bearer "+token)
	return request, nil
}

func (b gcsBucket) put(ctx context.Context, key string, u *upload) error {
	query := url.Values{"uploadType": {"media"}, "name": {key}}
	if u.ifAbsent {
		query.Set("ifGenerationMatch", "0")
	}
	request, err := b.newRequest(ctx, http.MethodPost, "/upload"+b.objectsPath(), query)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/octet-stream")
	request.Header.Set("X-Goog-Hash", "md5="+u.base64MD5())
	if u.size > 0 {
		request.Body, request.ContentLength = io.NopCloser(u.body()), u.size
	}
	var stored struct {
		MD5 string `json:"md5Hash"`
	}
	switch err := callGoogle(b.client, request, &stored); {
	case err != nil && u.ifAbsent && describe(err).status == http.StatusPreconditionFailed && describe(err).code != "orgPolicyConstraintFailed":
		return withKind(objstore.ErrExists, err)
	case err == nil && stored.MD5 != "" && stored.MD5 != u.base64MD5():
		return &failure{text: "the stored object has a different checksum", transient: true}
	default:
		return err
	}
}

func (b gcsBucket) get(ctx context.Context, key string, r byteRange) (io.ReadCloser, string, error) {
	request, err := b.newRequest(ctx, http.MethodGet, b.objectPath(key), url.Values{"alt": {"media"}})
	if err != nil {
		return nil, "", err
	}
	if r.header() != "" {
		request.Header.Set("Range", r.header())
	}
	response, err := sendToGoogle(b.client, request)
	if err != nil {
		return nil, "", b.confirmNotFound(ctx, key, err)
	}
	return response.Body, response.Header.Get("Content-Range"), nil
}

func (b gcsBucket) remove(ctx context.Context, key string) error {
	request, err := b.newRequest(ctx, http.MethodDelete, b.objectPath(key), nil)
	if err != nil {
		return err
	}
	response, err := sendToGoogle(b.client, request)
	if err != nil {
		return b.confirmNotFound(ctx, key, err)
	}
	return response.Body.Close()
}

// confirmNotFound lists the bucket after a 404, since GCS has the same code for a missing object and a missing bucket.
// Reading the bucket's metadata would need another permission.
func (b gcsBucket) confirmNotFound(ctx context.Context, key string, err error) error {
	if describe(err).status != http.StatusNotFound {
		return err
	}
	if _, err := b.list(forBufferedResponse(ctx), key, "/", ""); err != nil {
		return err
	}
	return withKind(objstore.ErrNotFound, err)
}

func (b gcsBucket) list(ctx context.Context, prefix, delimiter, token string) (page, error) {
	query := url.Values{"maxResults": {strconv.Itoa(pageSize)}, "fields": {"kind,nextPageToken,prefixes,items(name,size,updated)"}}
	for name, value := range map[string]string{"prefix": prefix, "delimiter": delimiter, "pageToken": token} {
		if value != "" {
			query.Set(name, value)
		}
	}
	request, err := b.newRequest(ctx, http.MethodGet, b.objectsPath(), query)
	if err != nil {
		return page{}, err
	}
	var listing struct {
		Kind, NextPageToken string
		Prefixes            []string
		Items               []struct {
			Name    string
			Size    int64 `json:"size,string"`
			Updated time.Time
		}
	}
	if err := callGoogle(b.client, request, &listing); err != nil {
		return page{}, err
	}
	if listing.Kind != "storage#objects" {
		return page{}, invalidListing()
	}
	p := page{prefixes: listing.Prefixes, next: listing.NextPageToken}
	for _, item := range listing.Items {
		p.objects = append(p.objects, objstore.Object{Key: item.Name, Size: item.Size, Modified: item.Updated})
	}
	return p, nil
}

// sendToGoogle returns a response only if it is a success.
func sendToGoogle(client *http.Client, request *http.Request) (*http.Response, error) {
	response, err := client.Do(request)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	defer response.Body.Close()
	var body struct {
		Error struct{ Errors []struct{ Reason string } }
	}
	if json.NewDecoder(response.Body).Decode(&body) != nil || len(body.Error.Errors) == 0 {
		return nil, responseFailure(response.StatusCode, "")
	}
	return nil, responseFailure(response.StatusCode, body.Error.Errors[0].Reason)
}

func callGoogle(client *http.Client, request *http.Request, result any) error {
	response, err := sendToGoogle(client, request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, result)
}
