package session

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// DeniedResource returns the type of the resource to which a broker denied access, or "" for any other error.
func DeniedResource(err error) hwv1alpha1.ACLResourceType {
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return hwv1alpha1.ResourceGroup
	// An idempotent producer gets the second error if it may write to no topic at all.
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return hwv1alpha1.ResourceTopic
	}
	return ""
}

// MissingACL returns an error that names an ACL which the principal of Kafka's clients lacks, and how to add it.
func (c *Cluster) MissingACL(operation hwv1alpha1.ACLOperation, resource hwv1alpha1.ACLResourceType, name string) error {
	missing := fmt.Sprintf("is not allowed to %s the %s %q", operation, resource, name)
	target := fmt.Sprintf("type: %s, name: %q", resource, name)
	if resource == hwv1alpha1.ResourceCluster { // It has no name.
		missing, target = fmt.Sprintf("is not allowed to %s the Cluster", operation), "type: Cluster"
	}
	switch credentials := c.connector.credentials; {
	case credentials.user != nil:
		var sharing string
		if tenancy.IsTenant(credentials.user) && resource == hwv1alpha1.ResourceTopic {
			sharing = "\nAnother namespace's topic can only be read, once its Topic lists " + credentials.user.Namespace + " in spec.readers."
		}
		return fmt.Errorf("%s %s. Unless a Deny rule applies, add this to spec.acls of %s:\n  {resource: {%s}, operations: [%s]}%s",
			credentials.user.Principal(), missing, credentials.source, target, operation, sharing)
	case len(credentials.methods) > 0:
		return fmt.Errorf("the principal of %s %s; allow it in spec.acls of its User, or with kafka-acls", credentials.source, missing)
	}
	return fmt.Errorf("an anonymous client %s; pass --user with a name from kubectl get hwu -n %s", missing, c.names.Namespace)
}

// EnforcesACLs reports whether the brokers can hide topics and groups from a client.
func (c *Cluster) EnforcesACLs() bool {
	return c.names.EnforcesACLs()
}
