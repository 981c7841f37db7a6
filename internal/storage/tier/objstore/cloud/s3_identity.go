package cloud

import (
	"context"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

func awsCredentials(files secret, region string, client *http.Client) (aws.CredentialsProvider, error) {
	if files != nil {
		return credentials.NewStaticCredentialsProvider(files[AWSAccessKeyIDFile], files[AWSSecretAccessKeyFile], files[AWSSessionTokenFile]),
			files.require(AWSAccessKeyIDFile, AWSSecretAccessKeyFile)
	}
	provider, err := awsWorkloadIdentity(region, client)
	if err != nil {
		return nil, err
	}
	cache := newTokenCache(func(ctx context.Context) (aws.Credentials, time.Time, error) {
		c, err := provider.Retrieve(ctx)
		return c, c.Expires, err
	})
	return aws.CredentialsProviderFunc(cache.get), nil
}

// awsWorkloadIdentity uses the variables that EKS injects into a pod. It never falls back to the role of the pod's node.
func awsWorkloadIdentity(region string, client *http.Client) (aws.CredentialsProvider, error) {
	if role, file := os.Getenv("AWS_ROLE_ARN"), os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"); role != "" && file != "" {
		service := sts.New(sts.Options{
			Region: region, BaseEndpoint: optional(os.Getenv("AWS_ENDPOINT_URL_STS")), HTTPClient: client, Retryer: aws.NopRetryer{},
		})
		return stscreds.NewWebIdentityRoleProvider(service, role, stscreds.IdentityTokenFile(file)), nil
	}
	agent, file := os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"), os.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
	if agent == "" || file == "" {
		return nil, denied("the pod has neither IRSA nor an EKS Pod Identity; configure its ServiceAccount or use a Secret")
	}
	return endpointcreds.New(agent, func(o *endpointcreds.Options) {
		o.HTTPClient, o.Retryer = newAgentClient(), aws.NopRetryer{}
		o.AuthorizationTokenProvider = endpointcreds.TokenProviderFunc(func() (string, error) {
			token, err := os.ReadFile(file)
			return strings.TrimSpace(string(token)), err
		})
	}), nil
}
