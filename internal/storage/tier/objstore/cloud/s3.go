package cloud

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"os"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

type s3Bucket struct {
	client *s3.Client
	name   *string
}

// newS3 avoids the SDK's default configuration, which reads files, runs commands and queries the instance metadata.
func newS3(config Config, files secret, client *http.Client) (bucket, error) {
	region := config.Region
	if files == nil {
		region = cmp.Or(region, os.Getenv("AWS_REGION"))
	}
	region = cmp.Or(region, "us-east-1")
	credentials, err := awsCredentials(files, region, client)
	if err != nil {
		return nil, err
	}
	return s3Bucket{name: &config.Bucket, client: s3.New(s3.Options{
		Region:       region,
		BaseEndpoint: optional(config.Endpoint),
		UsePathStyle: config.PathStyle,
		Credentials:  credentials,
		HTTPClient:   client,
		Retryer:      aws.NopRetryer{},
		// Many compatible stores reject the SDK's trailing checksums, and some mishandle Expect: 100-continue.
		RequestChecksumCalculation:   aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation:   aws.ResponseChecksumValidationWhenRequired,
		ContinueHeaderThresholdBytes: -1,
	})}, nil
}

func (b s3Bucket) put(ctx context.Context, key string, u *upload) error {
	input := &s3.PutObjectInput{Bucket: b.name, Key: &key, Body: u.body(), ContentLength: &u.size, ContentMD5: new(u.base64MD5())}
	if u.ifAbsent {
		input.IfNoneMatch = new("*")
	}
	// The signature covers Content-MD5, so a second digest is not needed.
	_, err := b.client.PutObject(ctx, input, s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware))
	if err != nil && u.ifAbsent {
		switch describe(err).status {
		case http.StatusPreconditionFailed:
			return withKind(objstore.ErrExists, err)
		case http.StatusNotImplemented:
			return withKind(objstore.ErrCreateUnsupported, err)
		}
	}
	return err
}

func (b s3Bucket) get(ctx context.Context, key string, r byteRange) (io.ReadCloser, string, error) {
	output, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: b.name, Key: &key, Range: optional(r.header())})
	if err == nil {
		return output.Body, value(output.ContentRange), nil
	}
	// Ceph RGW denies the read of a missing key if the policy limits listings to a prefix.
	if describe(err).code == "AccessDenied" && b.lacks(ctx, key) {
		return nil, "", withKind(objstore.ErrNotFound, err)
	}
	return nil, "", notFoundIf("NoSuchKey", err)
}

// lacks reports whether a complete listing proves that a key does not exist.
func (b s3Bucket) lacks(ctx context.Context, key string) bool {
	p, err := b.list(ctx, key, "", "")
	return err == nil && p.next == "" && !slices.ContainsFunc(p.objects, func(o objstore.Object) bool { return o.Key == key })
}

func (b s3Bucket) list(ctx context.Context, prefix, delimiter, token string) (page, error) {
	output, err := b.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{
		Bucket: b.name, Prefix: &prefix, Delimiter: optional(delimiter), ContinuationToken: optional(token),
		MaxKeys: new(int32(pageSize)),
	})
	if err != nil {
		return page{}, err
	}
	if output.IsTruncated == nil || *output.IsTruncated && value(output.NextContinuationToken) == "" {
		return page{}, invalidListing()
	}
	var p page
	if *output.IsTruncated {
		p.next = *output.NextContinuationToken
	}
	for _, o := range output.Contents {
		p.objects = append(p.objects, objstore.Object{Key: value(o.Key), Size: value(o.Size), Modified: value(o.LastModified)})
	}
	for _, common := range output.CommonPrefixes {
		p.prefixes = append(p.prefixes, value(common.Prefix))
	}
	return p, nil
}

func (b s3Bucket) remove(ctx context.Context, key string) error {
	_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: &key})
	return notFoundIf("NoSuchKey", err)
}
