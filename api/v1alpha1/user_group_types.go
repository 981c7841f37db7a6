package v1alpha1

const (
	// MaxUserGroups is the maximum of a User's spec.groups.
	MaxUserGroups = 32
	// MaxTenantGroups is the maximum of groups with a tenant's prefix to which its Users can give configs.
	MaxTenantGroups = 128
)

// UserGroup configures a consumer group or a queue (a share group). It need not exist yet.
type UserGroup struct {
	// name is the group's id. A tenant's starts with its prefix.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f]+$`
	Name string `json:"name"`

	// config holds all of the group's Kafka configs, such as share.record.lock.duration.ms, share.delivery.count.limit,
	// share.auto.offset.reset, errors.deadletterqueue.topic.name and consumer.session.timeout.ms. A dead-letter topic's name
	// starts with dlq., which for a tenant follows its prefix, and its Topic has the config errors.deadletterqueue.group.enable.
	// A config that is removed returns to its default, unless the queue would then drop or skip records, or deliver
	// aborted ones.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Config map[string]ConfigValue `json:"config,omitempty"`
}

// Configs returns config in Kafka's text form.
func (g UserGroup) Configs() map[string]string {
	configs := make(map[string]string, len(g.Config))
	for name, value := range g.Config {
		configs[name] = string(value)
	}
	return configs
}
