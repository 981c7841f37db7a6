package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func readACL(principal, topic string) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

func readACLs(principal string, n int) (creations []kmsg.CreateACLsRequestCreation) {
	for i := range n {
		creations = append(creations, readACL(principal, fmt.Sprint("topic-", i)))
	}
	return creations
}

func aclFilter(principal, topic *string) kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Principal: principal, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

func (h *harness) createACLs(creations ...kmsg.CreateACLsRequestCreation) []kmsg.CreateACLsResponseResult {
	d := h.c.CreateACLs(h.now, &kmsg.CreateACLsRequest{Creations: creations})
	h.take(d)
	return d.Response.(*kmsg.CreateACLsResponse).Results
}

func (h *harness) deleteACLs(filters ...kmsg.DeleteACLsRequestFilter) []kmsg.DeleteACLsResponseResult {
	d := h.c.DeleteACLs(h.now, &kmsg.DeleteACLsRequest{Filters: filters})
	h.take(d)
	return d.Response.(*kmsg.DeleteACLsResponse).Results
}

func (h *harness) wantACLs(want int) {
	h.t.Helper()
	if got, _ := h.committed.ACLSize(); got != want {
		h.t.Fatalf("%d ACLs exist, want %d", got, want)
	}
}

func TestCreateACLsSkipsDuplicatesAndInvalidEntries(t *testing.T) {
	h := newHarness(t, testConfig())
	h.createACLs(readACL("User:a", "orders"))
	var codes []int16
	for _, result := range h.createACLs(readACL("User:a", "orders"), readACL("b", "orders"), readACL("User:b", "orders"), readACL("User:b", "orders")) {
		codes = append(codes, result.ErrorCode)
	}
	if want := []int16{0, kerr.InvalidRequest.Code, 0, 0}; !slices.Equal(codes, want) {
		t.Errorf("got %v, want %v", codes, want)
	}
	h.wantACLs(2)
}

func TestACLThatMatchesTwoFiltersIsListedTwiceAndRemovedOnce(t *testing.T) {
	h := newHarness(t, testConfig())
	h.createACLs(readACL("User:a", "orders"), readACL("User:a", "audit"), readACL("User:b", "audit"))
	results := h.deleteACLs(aclFilter(new("User:a"), nil), kmsg.DeleteACLsRequestFilter{}, aclFilter(nil, new("orders")))
	if len(results[0].MatchingACLs) != 2 || results[1].ErrorCode != kerr.InvalidRequest.Code || len(results[2].MatchingACLs) != 1 {
		t.Errorf("got %+v", results)
	}
	h.wantACLs(1)
}

func TestOversizedACLRequestsChangeNothing(t *testing.T) {
	cfg := testConfig()
	cfg.MaxRecords, cfg.MaxACLBytes = 20, 31*aclOverheadBytes+500
	h := newHarness(t, cfg)
	result := h.createACLs(readACLs("User:a", 21)...)[0]
	wantPolicyViolation(t, result.ErrorCode, result.ErrorMessage, "the limits are 20 records")
	h.createACLs(readACLs("User:a", 20)...)
	h.createACLs(readACLs("User:b", 10)...)
	result = h.createACLs(readACLs("User:c", 5)...)[0]
	wantPolicyViolation(t, result.ErrorCode, result.ErrorMessage, "above the limit of 20340")
	deleted := h.deleteACLs(aclFilter(nil, nil))[0]
	if deleted.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*deleted.ErrorMessage, "more than 20 ACLs") || deleted.MatchingACLs != nil {
		t.Errorf("got %+v", deleted)
	}
	h.wantACLs(30)

	h.c.cfg.MaxACLBytes = 1
	if code := h.createACLs(readACLs("User:a", 1)...)[0].ErrorCode; code != 0 {
		t.Errorf("repeating an ACL above the limit: %s", name(code))
	}
	h.deleteACLs(aclFilter(new("User:a"), nil))
	h.wantACLs(10)
}

func TestDeleteACLsBoundsItsWork(t *testing.T) {
	h := newHarness(t, testConfig())
	h.createACLs(readACLs("User:a", 5000)...)
	result := h.deleteACLs(slices.Repeat([]kmsg.DeleteACLsRequestFilter{aclFilter(nil, new("other"))}, 10_001)...)[0]
	if result.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*result.ErrorMessage, "limit of 10000 for 5000 ACLs") {
		t.Errorf("got %+v", result)
	}
}

func TestRangeACLsExistOnlyWhileRangesAreEnabled(t *testing.T) {
	h := newHarness(t, testConfig())
	create := func(host, want string) {
		t.Helper()
		creation := readACL("User:a", "orders")
		creation.Host = host
		if got := name(h.createACLs(creation)[0].ErrorCode); got != want {
			t.Errorf("host %s: got %s, want %s", host, got, want)
		}
	}
	setLevel := func(level int16, kind int8, want string) {
		t.Helper()
		if got, why := h.update(featureRequest(metadata.FeatureACL, level, kind)); got != want {
			t.Errorf("level %d: got %s (%s), want %s", level, got, why, want)
		}
	}
	create("127.0.0.0/8", "UNSUPPORTED_VERSION")
	setLevel(1, upgrade, "NONE")
	create("localhost", "INVALID_REQUEST")
	h.wantACLs(0)
	create("127.0.0.0/8", "NONE")
	setLevel(0, unsafeDowngrade, "INVALID_UPDATE_VERSION")
	h.deleteACLs(aclFilter(nil, nil))
	setLevel(0, safeDowngrade, "NONE")
}

func TestRestoreEnforcesRangesOnlyIfTheSourceDid(t *testing.T) {
	ranged := sourceACL(1, "User:a", kmsg.ACLPermissionTypeDeny).(*metadata.AccessControlEntryRecord)
	ranged.Host = "10.0.0.0/8"
	for level := range int16(2) {
		h := newRestoreHarness(t, nil)
		backup := backupOf(t, ranged, &metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: level})
		if level > 0 { // The harness's brokers lack the feature.
			h.wantRestoreError(backup, ErrBackupTooLarge)
		}
		h.upgradeBrokers()
		h.restore(backup)
		h.wantACLs(1)
		if got := h.committed.Feature(metadata.FeatureACL); got != level {
			t.Errorf("the level is %d, and was %d in the source", got, level)
		}
	}
}
