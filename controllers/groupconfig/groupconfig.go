// Package groupconfig decides how an entry of a User's spec.groups changes the committed configs of its group. It is pure.
//
// The entry is the group's whole config, regardless of what has set the present one. The exception is a Mirror, which
// copies the configs that the entry omits. Deleting the User changes nothing, because other clients may still consume in
// the group.
package groupconfig

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Change makes a group's configs match an entry.
type Change struct {
	Set    map[string]string
	Remove []string
	// Held are the omitted configs that stay in force.
	Held []omission.Held
	// Deferred means that omitted configs stay because a Mirror may have copied them, and would do so again.
	Deferred bool
	Losses   loss.List
	// Invalid is why the controller would reject the change.
	Invalid error
}

// Empty reports whether there is nothing to send.
func (c Change) Empty() bool { return len(c.Set)+len(c.Remove) == 0 }

// Plan compares an entry with the committed configs. It validates only the values that change, because the cluster's
// ranges may have narrowed since the others were set.
func Plan(image *metadata.Image, group hwv1alpha1.UserGroup) (c Change) {
	committed, specified := image.Config(metadata.ResourceGroup, group.Name), group.Configs()
	was, wanted := maps.Collect(committed.All()), map[string]string{}
	for name, value := range was {
		if !hasKey(specified, name) && isCopied(name) && mirrors(image) {
			wanted[name], c.Deferred = value, true
		}
	}
	maps.Copy(wanted, specified)
	next, held := omission.GroupConfigs(image, group.Name, wanted)
	c.Set, c.Held = maps.Clone(specified), held
	maps.DeleteFunc(c.Set, func(name, value string) bool { return hasKey(was, name) && was[name] == value })
	c.Remove = slices.DeleteFunc(slices.Sorted(maps.Keys(was)), func(name string) bool { return hasKey(next, name) })
	if c.Empty() {
		return c
	}

	groups := brokerconfig.GroupsIn(image)
	c.Losses = loss.Queue("queue "+group.Name, groups.Share(committed.Get), groups.Share(topicconfig.From(next)))
	var invalid error
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		invalid = cmp.Or(invalid, groups.ValidateGroupConfig(name, c.Set[name]))
	}
	if invalid = cmp.Or(invalid, groups.ValidateGroup(topicconfig.From(next))); invalid != nil {
		c.Invalid = fmt.Errorf("spec.groups[%s].config: %w", group.Name, invalid)
	}
	return c
}

// Mark returns the request that keeps Mirrors from overwriting an entry's values, or nil if it would change nothing.
func Mark(image *metadata.Image, group hwv1alpha1.UserGroup) *kmsg.IncrementalAlterConfigsRequest {
	specified := group.Configs()
	maps.DeleteFunc(specified, func(name, _ string) bool { return !isCopied(name) })
	return marks.SpecifyRequest(image, group.Name, specified)
}

func hasKey(configs map[string]string, name string) bool {
	_, found := configs[name]
	return found
}

func isCopied(name string) bool { return slices.Contains(brokerconfig.DeliveryConfigs(), name) }

// mirrors reports whether a Mirror copies any topic, and so the configs of its share groups.
func mirrors(image *metadata.Image) bool {
	for topic := range image.Topics() {
		if mirrorlink.Of(image, topic.Name).State.Copies() {
			return true
		}
	}
	return false
}

// Rival returns the User among others that decides a group's configs instead of u, or nil. That is the first one with an
// entry for it, in the ReplicaSet's namespace or else by age. An entry that u has removed yields to any other.
// The grants of the others must cover the group.
func Rival(u *hwv1alpha1.User, group string, others []hwv1alpha1.User) *hwv1alpha1.User {
	var claimants []*hwv1alpha1.User
	if _, listed := EntryOf(u, group); listed {
		claimants = append(claimants, u)
	}
	for i := range others {
		other := &others[i]
		_, listed := EntryOf(other, group)
		// Of the Users with one principal, only one is applied.
		if listed && other.Principal() != u.Principal() && other.DeletionTimestamp.IsZero() {
			claimants = append(claimants, other)
		}
	}
	if len(claimants) == 0 {
		return nil
	}
	rank := func(u *hwv1alpha1.User) int {
		if tenancy.IsTenant(u) {
			return 1
		}
		return 0
	}
	first := slices.MinFunc(claimants, func(a, b *hwv1alpha1.User) int {
		return cmp.Or(rank(a)-rank(b), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(tenancy.Name(a), tenancy.Name(b)))
	})
	if first == u {
		return nil
	}
	return first
}

// CheckRival returns an error if u's entry for a group differs from that of its Rival.
func CheckRival(u, rival *hwv1alpha1.User, group string) error {
	own, listed := EntryOf(u, group)
	theirs, _ := EntryOf(rival, group)
	if !listed || maps.Equal(own.Config, theirs.Config) {
		return nil
	}
	name := "User " + rival.Name
	if rival.Namespace != u.Namespace {
		name = "a User in another namespace"
	}
	return fmt.Errorf("%s has other configs for group %s; make the entries in spec.groups equal, or remove one", name, group)
}

// EntryOf returns a User's entry for a group.
func EntryOf(u *hwv1alpha1.User, group string) (_ hwv1alpha1.UserGroup, listed bool) {
	i := slices.IndexFunc(u.Spec.Groups, func(g hwv1alpha1.UserGroup) bool { return g.Name == group })
	if i < 0 {
		return hwv1alpha1.UserGroup{}, false
	}
	return u.Spec.Groups[i], true
}
