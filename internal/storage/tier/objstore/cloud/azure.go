package cloud

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

type azureBucket struct{ client *container.Client }

func newAzure(config Config, files secret, client *http.Client) (bucket, error) {
	url := strings.TrimRight(cmp.Or(config.Endpoint, "https://"+config.Account+".blob.core.windows.net"), "/") + "/" + config.Bucket
	options := &container.ClientOptions{ClientOptions: azcore.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}}}
	if files == nil {
		identity, err := newAzureIdentity(options.ClientOptions)
		if err != nil {
			return nil, err
		}
		c, err := container.NewClient(url, identity, options)
		return azureBucket{c}, err
	}
	if err := files.require(AzureStorageKeyFile); err != nil {
		return nil, err
	}
	key, err := container.NewSharedKeyCredential(config.Account, files[AzureStorageKeyFile])
	if err != nil {
		return nil, denied("the Secret's %s is not an account key in base64", AzureStorageKeyFile)
	}
	c, err := container.NewClientWithSharedKeyCredential(url, key, options)
	return azureBucket{c}, err
}

func (b azureBucket) put(ctx context.Context, key string, u *upload) error {
	options := &blockblob.UploadOptions{TransactionalValidation: blob.TransferValidationTypeMD5(u.md5)}
	if u.ifAbsent {
		options.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
	}
	_, err := b.client.NewBlockBlobClient(key).Upload(ctx, streaming.NopCloser(u.body()), options)
	if err != nil && u.ifAbsent {
		if code := describe(err).code; code == "BlobAlreadyExists" || code == "ConditionNotMet" {
			return withKind(objstore.ErrExists, err)
		}
	}
	return err
}

func (b azureBucket) get(ctx context.Context, key string, r byteRange) (io.ReadCloser, string, error) {
	response, err := b.client.NewBlobClient(key).DownloadStream(ctx, &blob.DownloadStreamOptions{
		Range: blob.HTTPRange{Offset: r.offset, Count: r.count},
	})
	if err != nil {
		return nil, "", notFoundIf("BlobNotFound", err)
	}
	return response.Body, value(response.ContentRange), nil
}

func (b azureBucket) list(ctx context.Context, prefix, delimiter, token string) (page, error) {
	if delimiter != "" {
		return b.listPrefixes(ctx, prefix, delimiter, token)
	}
	response, err := b.client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{
		Prefix: optional(prefix), Marker: optional(token), MaxResults: new(int32(pageSize)),
		Include: container.ListBlobsInclude{Metadata: true},
	}).NextPage(ctx)
	if err != nil {
		return page{}, err
	}
	if response.Segment == nil {
		return page{}, invalidListing()
	}
	p := page{next: value(response.NextMarker)}
	for _, item := range response.Segment.BlobItems {
		if value(item.Metadata["hdi_isfolder"]) == "true" {
			continue // A hierarchical namespace lists its directories, which cannot be deleted like blobs.
		}
		properties := value(item.Properties)
		p.objects = append(p.objects, objstore.Object{
			Key: value(item.Name), Size: value(properties.ContentLength), Modified: value(properties.LastModified),
		})
	}
	return p, nil
}

func (b azureBucket) listPrefixes(ctx context.Context, prefix, delimiter, token string) (page, error) {
	response, err := b.client.NewListBlobsHierarchyPager(delimiter, &container.ListBlobsHierarchyOptions{
		Prefix: optional(prefix), Marker: optional(token), MaxResults: new(int32(pageSize)),
	}).NextPage(ctx)
	if err != nil {
		return page{}, err
	}
	if response.Segment == nil {
		return page{}, invalidListing()
	}
	p := page{next: value(response.NextMarker)}
	for _, item := range response.Segment.BlobPrefixes {
		p.prefixes = append(p.prefixes, value(item.Name))
	}
	return p, nil
}

func (b azureBucket) remove(ctx context.Context, key string) error {
	_, err := b.client.NewBlobClient(key).Delete(ctx, nil)
	return notFoundIf("BlobNotFound", err)
}
