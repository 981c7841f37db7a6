package controller

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// alterScram handles AlterUserScramCredentials (51, KIP-554). As in Kafka, a request may change only one credential of each
// user. Errors per user: UNACCEPTABLE_CREDENTIAL, UNSUPPORTED_SASL_MECHANISM, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE, and
// POLICY_VIOLATION at the limit of credentials.
func (c *Controller) alterScram(now ident.Instant, request *kmsg.AlterUserSCRAMCredentialsRequest) Decision {
	var changes scramChanges
	if !c.active {
		for _, d := range request.Deletions {
			changes.add(d.Name, nil, nil)
		}
		for _, u := range request.Upsertions {
			changes.add(u.Name, nil, nil)
		}
		return notController(changes.response(request, refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	image := c.appended.image
	for _, d := range request.Deletions {
		why := unacceptable(access.CheckCredentialKey(d.Name, d.Mechanism))
		if _, exists := image.ScramCredential(d.Mechanism, d.Name); why == nil && !exists {
			why = refuse(kerr.ResourceNotFound, "the user has no credential for this mechanism")
		}
		changes.add(d.Name, &metadata.RemoveUserScramCredentialRecord{Name: d.Name, Mechanism: d.Mechanism}, why)
	}
	for i := range request.Upsertions {
		record, err := upsertedCredential(image, &request.Upsertions[i])
		changes.add(request.Upsertions[i].Name, record, unacceptable(err))
	}

	t, count := c.begin(), image.NumScramCredentials()
	for _, change := range changes.ordered {
		if change.why != nil {
			continue
		}
		if upsert, ok := change.record.(*metadata.UserScramCredentialRecord); !ok {
			count--
		} else if _, replaces := image.ScramCredential(upsert.Mechanism, upsert.Name); !replaces {
			if count >= access.MaxCredentials {
				change.why = refuse(kerr.PolicyViolation, fmt.Sprintf("the cluster has reached its limit of %d SCRAM credentials; delete unused ones", access.MaxCredentials))
				continue
			}
			count++
		}
		t.add(change.record)
	}
	if code, why := t.refused(); code != nil {
		return c.answer(changes.response(request, refuse(code, why)))
	}
	return t.commit(changes.response(request, nil))
}

func upsertedCredential(image *metadata.Image, u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (*metadata.UserScramCredentialRecord, error) {
	switch overlap, err := access.OverlapOf(u); {
	case err != nil:
		return nil, err
	case overlap == nil:
		return access.DeriveCredential(u)
	case !release.PasswordOverlaps.Enabled(image):
		return nil, fmt.Errorf("an overlap of passwords needs the format version %s; finalize the upgrade", release.PasswordOverlaps.Since)
	default:
		return overlap.Apply(image, u)
	}
}

func unacceptable(err error) *refusal {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, access.ErrUnknownMechanism):
		return refuse(kerr.UnsupportedSaslMechanism, err.Error())
	}
	return refuse(kerr.UnacceptableCredential, err.Error())
}

// scramChanges holds one change for each user of a request.
type scramChanges struct {
	ordered []*scramChange
	byUser  map[string]*scramChange
}

type scramChange struct {
	user   string
	record metadata.Record // valid if why is nil
	why    *refusal
}

// add keeps the first error of a user. A second change is an error itself.
func (s *scramChanges) add(user string, record metadata.Record, why *refusal) {
	if earlier := s.byUser[user]; earlier != nil {
		if earlier.why == nil {
			earlier.why = refuse(kerr.DuplicateResource, "the request changes the user more than once; send one request for each credential")
		}
		return
	}
	if s.byUser == nil {
		s.byUser = map[string]*scramChange{}
	}
	s.byUser[user] = &scramChange{user, record, why}
	s.ordered = append(s.ordered, s.byUser[user])
}

// response reports each user's outcome or, if it is set, the error of the whole request.
func (s *scramChanges) response(request kmsg.Request, whole *refusal) kmsg.Response {
	response := request.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	for _, change := range s.ordered {
		result := kmsg.AlterUserSCRAMCredentialsResponseResult{User: change.user}
		cmp.Or(whole, change.why).put(&result.ErrorCode, &result.ErrorMessage)
		response.Results = append(response.Results, result)
	}
	return response
}

// describeScram handles DescribeUserScramCredentials (50) on a voter. The response reflects every acknowledged change.
func (c *Controller) describeScram(request *kmsg.DescribeUserSCRAMCredentialsRequest) Decision {
	if !c.active {
		return notController(&kmsg.DescribeUserSCRAMCredentialsResponse{Version: request.Version, ErrorCode: kerr.NotController.Code})
	}
	return c.answer(access.DescribeCredentials(c.appended.image, request))
}
