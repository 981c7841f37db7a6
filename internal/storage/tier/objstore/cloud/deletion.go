package cloud

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// probeKey is the object that ProbeDeletion creates and deletes.
const probeKey = "deletion-probe"

// The features of a store that keep a deleted object.
const (
	keptByDenial     = "a retention policy or a missing permission to delete"
	keptByVersioning = "versioning"
	keptBySoftDelete = "soft delete"
	// Object Lock requires versioning. It does not reject a deletion without a version id, which only adds a delete marker.
	keptByS3Versions = "versioning or Object Lock"
)

// ProbeDeletion deletes an object of its own below the prefix, and returns the features of the store that have kept it.
// Unlike reading the bucket's settings, that needs no permission beyond those for the objects.
func ProbeDeletion(ctx context.Context, config Config) (keptBy []string, err error) {
	if err := config.Validate(); err != nil || config.Provider == Directory {
		return nil, err
	}
	s := &store{connector{config: config, now: time.Now}}
	if _, err := s.current(); err != nil {
		return nil, err
	}
	defer s.client.CloseIdleConnections()
	key := path.Join(strings.Trim(config.Prefix, "/"), probeKey)
	if err := s.Create(ctx, key, []byte("probe")); err != nil && !errors.Is(err, objstore.ErrExists) {
		return nil, err
	}
	err = s.retry(ctx, "probing the deletion of", key, func(b bucket) (err error) {
		keptBy, err = b.removeAndFind(ctx, key)
		return err
	})
	return keptBy, err
}

// removalResult returns the result of removeAndFind for a deletion that has failed.
func removalResult(err error) (keptBy []string, _ error) {
	if errors.Is(describe(err), objstore.ErrDenied) {
		return []string{keptByDenial}, nil
	}
	return nil, err
}

// unsupported reports whether a listing has failed because the bucket lacks the feature that it asks for.
func unsupported(err error) bool { return err != nil && describe(err).status == http.StatusBadRequest }

// removeAndFind also reports suspended versioning, which keeps the versions from before.
func (b s3Bucket) removeAndFind(ctx context.Context, key string) (keptBy []string, err error) {
	output, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: &key})
	if err != nil {
		return removalResult(err)
	}
	if value(output.DeleteMarker) {
		return []string{keptByS3Versions}, nil
	}
	return nil, nil
}

func (b gcsBucket) removeAndFind(ctx context.Context, key string) (keptBy []string, err error) {
	if err := b.remove(ctx, key); err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return removalResult(err)
	}
	for _, kind := range []struct{ feature, parameter string }{{keptByVersioning, "versions"}, {keptBySoftDelete, "softDeleted"}} {
		request, err := b.newRequest(ctx, http.MethodGet, b.objectsPath(), url.Values{"prefix": {key}, kind.parameter: {"true"}})
		if err != nil {
			return nil, err
		}
		var listing struct{ Items []struct{} }
		if err := callGoogle(b.client, request, &listing); err != nil && !unsupported(err) {
			return nil, err
		}
		if len(listing.Items) > 0 {
			keptBy = append(keptBy, kind.feature)
		}
	}
	return keptBy, nil
}

func (b azureBucket) removeAndFind(ctx context.Context, key string) (keptBy []string, err error) {
	if err := b.remove(ctx, key); err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return removalResult(err)
	}
	for _, kind := range []struct {
		feature string
		include container.ListBlobsInclude
	}{{keptByVersioning, container.ListBlobsInclude{Versions: true}}, {keptBySoftDelete, container.ListBlobsInclude{Deleted: true}}} {
		response, err := b.client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &key, Include: kind.include}).NextPage(ctx)
		if err != nil && !unsupported(err) {
			return nil, err
		}
		if response.Segment != nil && len(response.Segment.BlobItems) > 0 {
			keptBy = append(keptBy, kind.feature)
		}
	}
	return keptBy, nil
}
