package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// Limits of the User CRD.
const (
	maxCommonName = 64
	minByteRate   = 1 << 10
	maxByteRate   = 1 << 40
	maxOtherQuota = 100_000
)

// account is a principal as the other installation defines it.
type account struct {
	subject string // identifies the principal in messages
	// user lacks the ReplicaSet, the ACLs and the quotas. Its name may be invalid.
	user    hwv1alpha1.User
	cluster string
	acls    []binding
	// quotas is keyed by Kafka's names.
	quotas map[string]float64
	// advice applies only if the User is imported.
	advice []finding
}

func (a *account) advise(s severity, format string, args ...any) {
	if f := (finding{s, fmt.Sprintf(format, args...)}); !slices.Contains(a.advice, f) {
		a.advice = append(a.advice, f)
	}
}

// convertUsers returns the Users for accounts, sorted by namespace and name.
func convertUsers(accounts []account, to target, r *report) []*hwv1alpha1.User {
	var converted []*account
	for i := range accounts {
		if a := &accounts[i]; a.convert(to, r) {
			converted = append(converted, a)
		}
	}
	type key struct{ namespace, name string }
	byName := map[key][]*account{}
	for _, a := range converted {
		k := key{a.user.Namespace, a.user.Name}
		byName[k] = append(byName[k], a)
	}
	var users []*hwv1alpha1.User
	for _, a := range converted {
		namesakes := byName[key{a.user.Namespace, a.user.Name}]
		switch differs := func(other *account) bool { return !equality.Semantic.DeepEqual(other.user.Spec, a.user.Spec) }; {
		case slices.ContainsFunc(namesakes, differs):
			r.add(warning, a.subject, "skipped: conflicting definitions of User %s; pass only one of them", a.user.Name)
		case namesakes[0] != a:
			r.add(note, a.subject, "skipped: it has the same spec as %s", namesakes[0].subject)
		default:
			users = append(users, &a.user)
			for _, f := range a.advice {
				r.add(f.severity, a.subject, "%s", f.message)
			}
		}
	}
	slices.SortFunc(users, func(a, b *hwv1alpha1.User) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return users
}

// convert completes a.user, or reports why it cannot.
func (a *account) convert(to target, r *report) bool {
	u := &a.user
	replicaSet, namespace, err := to.locate(a.cluster, u.Namespace)
	switch {
	case err != nil:
	case len(validation.IsDNS1123Subdomain(u.Name)) > 0:
		err = fmt.Errorf("%.100q is not a valid object name", u.Name)
	case u.Spec.Authentication.Type == hwv1alpha1.UserCertificate && len(u.Name) > maxCommonName:
		err = fmt.Errorf("a certificate's common name has at most %d characters", maxCommonName)
	case len(validation.IsDNS1123Subdomain(cmp.Or(u.SecretName(), u.Name))) > 0:
		err = errors.New("the name is too long to derive the name of a Secret from it")
	default:
		u.Spec.ACLs, err = a.convertACLs()
	}
	if err != nil {
		r.add(warning, a.subject, "skipped: %v", err)
		return false
	}
	if len(u.Spec.ACLs) == 0 {
		a.advise(note, "it has no ACLs; with spec.authorization, the ReplicaSet allows it nothing unless it is one of the superUsers")
	}
	u.TypeMeta = metav1.TypeMeta{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindUser}
	u.Namespace, u.Spec.ReplicaSetRef.Name, u.Spec.Quotas = namespace, replicaSet, a.convertQuotas()
	return true
}

func (a *account) convertQuotas() *hwv1alpha1.UserQuotas {
	var quotas hwv1alpha1.UserQuotas
	for _, name := range slices.Sorted(maps.Keys(a.quotas)) {
		value := a.quotas[name]
		switch {
		case math.IsNaN(value):
			a.advise(warning, "dropped the quota %.64q, which is not a number", name)
		case name == access.ProducerByteRate:
			quotas.ProducerByteRate = a.byteRate(name)
		case name == access.ConsumerByteRate:
			quotas.ConsumerByteRate = a.byteRate(name)
		case name == access.RequestPercentage:
			quotas.RequestPercentage = new(int32(a.nearestQuota(name, 1)))
		case name == access.ControllerMutationRate:
			quotas.ControllerMutationRate = resource.NewMilliQuantity(a.nearestQuota(name, 1000), resource.DecimalSI)
		default:
			a.advise(warning, "dropped the quota %.64q, which a User does not have", name)
		}
	}
	if quotas == (hwv1alpha1.UserQuotas{}) {
		return nil
	}
	return &quotas
}

func (a *account) byteRate(name string) *resource.Quantity {
	rate := min(max(math.Floor(a.quotas[name]), minByteRate), maxByteRate)
	quantity := shortestQuantity(int64(rate))
	if rate != math.Floor(a.quotas[name]) {
		a.advise(warning, "changed the quota %s from %.0f to %s, %s", name, a.quotas[name], quantity, nearestValue)
	}
	return quantity
}

// nearestQuota returns a request or mutation quota as a whole number of steps.
func (a *account) nearestQuota(name string, stepsPerUnit float64) int64 {
	steps := min(max(math.Round(a.quotas[name]*stepsPerUnit), 1), maxOtherQuota*stepsPerUnit)
	if nearest := steps / stepsPerUnit; nearest != a.quotas[name] {
		a.advise(warning, "changed the quota %s from %v to %v, %s", name, a.quotas[name], nearest, nearestValue)
	}
	return int64(steps)
}

const nearestValue = "the nearest value that a User can have"
