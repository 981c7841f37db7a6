package cloud

import (
	"context"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
)

// azureIdentity is the pod's workload identity. The SDK caches and renews its tokens.
type azureIdentity struct {
	credential *azidentity.WorkloadIdentityCredential
}

func newAzureIdentity(options azcore.ClientOptions) (azureIdentity, error) {
	// Discovery would validate the pod's own AZURE_AUTHORITY_HOST with the public cloud, which other clouds cannot reach.
	credential, err := azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
		ClientOptions: options, DisableInstanceDiscovery: true,
	})
	if err != nil {
		return azureIdentity{}, denied("the pod has no Azure workload identity; configure its ServiceAccount and label, or use a Secret")
	}
	return azureIdentity{credential}, nil
}

func (a azureIdentity) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	// A 401 response can name any scope, and the token is for storage only.
	options.Scopes = []string{"https://storage.azure.com/.default"}
	ctx, cancel := forToken(ctx)
	defer cancel()
	token, err := a.credential.GetToken(ctx, options)
	if err != nil {
		return token, tokenFailure(err)
	}
	return token, nil
}
