package access

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// DescribeCredentials responds with the mechanisms and iteration counts of the requested users, or of all users if the request names none.
func DescribeCredentials(image *metadata.Image, request *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse {
	mentions := map[string]int{}
	for _, user := range request.Users {
		mentions[user.Name]++
	}
	if len(request.Users) == 0 {
		for credential := range image.ScramCredentials() {
			mentions[credential.Name] = 1
		}
	}
	response := request.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	for _, user := range slices.Sorted(maps.Keys(mentions)) {
		result := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user}
		if mentions[user] > 1 {
			result.ErrorCode, result.ErrorMessage = kerr.DuplicateResource.Code, new("the request names the user more than once")
		} else if result.CredentialInfos = credentialsOf(image, user); len(result.CredentialInfos) == 0 {
			result.ErrorCode, result.ErrorMessage = kerr.ResourceNotFound.Code, new("the user has no SCRAM credential")
		}
		response.Results = append(response.Results, result)
	}
	return response
}

func credentialsOf(image *metadata.Image, user string) (infos []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) {
	for _, mechanism := range []int8{SHA256, SHA512} {
		if credential, ok := image.ScramCredential(mechanism, user); ok {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: mechanism, Iterations: credential.Iterations})
		}
	}
	return infos
}
