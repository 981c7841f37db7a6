package storeserver

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
)

func seaweedFS(data string, reserved *procs.Reservation) (launch, error) {
	listeners := []string{"s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc"}
	ports, err := reservePorts(reserved, len(listeners))
	if err != nil {
		return launch{}, err
	}
	args := []string{
		"server", "-s3", "-ip=" + host, "-ip.bind=" + host, "-dir=" + data, "-master.telemetry=false", "-s3.port.iceberg=0",
		"-master.volumeSizeLimitMB=1024", "-volume.max=200",
		// The paths are relative, because that of a socket is limited to about 100 bytes.
		"-filer.localSocket=data/filer.sock", "-s3.localSocket=data/s3.sock",
	}
	var sockets []string
	for i, name := range listeners {
		args = append(args, "-"+name+"="+ports[i])
		if service, ok := strings.CutSuffix(name, ".port.grpc"); ok {
			sockets = append(sockets, "/tmp/seaweedfs-"+service+"-grpc-"+ports[i]+".sock")
		}
	}
	id, key := rand.Text(), rand.Text()
	config := cloud.Config{Provider: cloud.S3, Endpoint: "http://" + host + ":" + ports[0], Region: "us-east-1", PathStyle: true}
	client := s3.New(s3.Options{
		Region: config.Region, BaseEndpoint: &config.Endpoint, UsePathStyle: true, HTTPClient: setupClient(),
		Credentials: credentials.NewStaticCredentialsProvider(id, key, ""), Retryer: aws.NopRetryer{},
	})
	return launch{
		config:    config,
		leftovers: sockets,
		args:      args,
		env:       []string{"AWS_ACCESS_KEY_ID=" + id, "AWS_SECRET_ACCESS_KEY=" + key, "AWS_EC2_METADATA_DISABLED=true"},
		secret:    map[string]string{cloud.AWSAccessKeyIDFile: id, cloud.AWSSecretAccessKeyFile: key},
		createBucket: func(ctx context.Context) error {
			_, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: new(bucket)})
			return err
		},
	}, nil
}
