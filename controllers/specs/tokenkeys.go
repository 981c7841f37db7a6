package specs

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// ServiceAccountKeysFile is the key of the nodes' ConfigMap that holds the issuer and the keys of ServiceAccount tokens.
const ServiceAccountKeysFile = "service-account-keys.json"

// AcceptsServiceAccounts reports whether the listener verifies ServiceAccount tokens.
func (l ServedListener) AcceptsServiceAccounts() bool {
	return slices.Contains(l.Authentication, hwv1alpha1.AuthenticationServiceAccount)
}

func serviceAccountFlags(rs *resolved.ReplicaSet, node Node) []string {
	if !slices.ContainsFunc(customListeners(rs, node), ServedListener.AcceptsServiceAccounts) {
		return nil
	}
	return []string{"--service-account-keys=" + configDir + "/" + ServiceAccountKeysFile}
}
