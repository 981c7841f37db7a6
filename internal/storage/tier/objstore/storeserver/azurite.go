package storeserver

import (
	"context"
	"crypto/rand"
	"encoding/base64"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
)

func azurite(data string, reserved *procs.Reservation) (launch, error) {
	ports, err := reservePorts(reserved, 1)
	if err != nil {
		return launch{}, err
	}
	const account = "testaccount"
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	config := cloud.Config{Provider: cloud.Azure, Account: account, Endpoint: "http://" + host + ":" + ports[0] + "/" + account}
	credential, err := container.NewSharedKeyCredential(account, key)
	if err != nil {
		return launch{}, err
	}
	client, err := container.NewClientWithSharedKeyCredential(config.Endpoint+"/"+bucket, credential, &container.ClientOptions{
		ClientOptions: azcore.ClientOptions{Transport: setupClient(), Retry: policy.RetryOptions{MaxRetries: -1}},
	})
	if err != nil {
		return launch{}, err
	}
	return launch{
		config: config,
		// The SDK requests a later API version than this Azurite knows.
		args:   []string{"--blobHost", host, "--blobPort", ports[0], "--location", data, "--disableTelemetry", "--silent", "--skipApiVersionCheck"},
		env:    []string{"AZURITE_ACCOUNTS=" + account + ":" + key},
		secret: map[string]string{cloud.AzureStorageKeyFile: key},
		createBucket: func(ctx context.Context) error {
			_, err := client.Create(ctx, nil)
			return err
		},
	}, nil
}
