package forecast

// Action is the kind of a step.
type Action string

// The actions of a plan.
const (
	RestartPod      Action = "RestartPod"
	AddPod          Action = "AddPod"
	RemovePod       Action = "RemovePod"
	CreatePVC       Action = "CreatePVC"
	ExpandPVC       Action = "ExpandPVC"
	DeletePVC       Action = "DeletePVC"
	TestVolume      Action = "TestVolume"
	AwaitWindow     Action = "AwaitWindow"
	UpdateConfigMap Action = "UpdateConfigMap"
	AddVoter        Action = "AddVoter"
	RemoveVoter     Action = "RemoveVoter"
	CreateTopic     Action = "CreateTopic"
	AddPartitions   Action = "AddPartitions"
	AlterConfigs    Action = "AlterConfigs"
	UpdateFeatures  Action = "UpdateFeatures"
	Reassign        Action = "Reassign"
	CreateMirror    Action = "CreateMirror"
	PromoteTopic    Action = "PromoteTopic"
	Restore         Action = "Restore"

	CreateRestorePoint Action = "CreateRestorePoint"
	EraseTopic         Action = "EraseTopic"
)

// Plan is what the operator would do to one ReplicaSet and its topics.
type Plan struct {
	Namespace  string `json:"namespace"`
	ReplicaSet string `json:"replicaSet"`
	Steps      []Step `json:"steps"`
	Moves      []Move `json:"moves"`
	// Loads is empty if the traffic is unknown, or the change has nothing to do with it.
	Loads []Load `json:"loads,omitempty"`
	// Rereplications are the copies that fill replaced volumes.
	Rereplications []Rereplication `json:"rereplications,omitempty"`
	// Clients is set if the plan promotes mirrored topics.
	Clients *ClientComparison `json:"clients,omitempty"`
	// Losses are the records, durability and access that the change gives up. A report lists those of all plans together.
	Losses []Notice `json:"-"`
	// Blockers say why the operator would stop before the change is complete.
	Blockers []Notice `json:"blockers"`
	// Warnings are outages and other side effects that do not stop the operator.
	Warnings []Notice `json:"warnings"`
	// Assumptions name what the plan depends on and could not verify.
	Assumptions []string `json:"assumptions"`
}

// Step is one action of the operator.
type Step struct {
	// Stage counts from 1. The steps of one stage start together.
	Stage  int    `json:"stage"`
	Action Action `json:"action"`
	// Target names a pod, PVC, ConfigMap, voter, topic, group, Mirror or bucket. For Reassign, it is the number of partitions.
	Target string `json:"target"`
	Detail string `json:"detail,omitempty"`
}

// Move is the net change of one partition's replicas. The first replica is the preferred leader.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	// Copies is the number of replicas that brokers have to copy, and Bytes what they copy in total if it is known.
	Copies int    `json:"copies"`
	Bytes  *int64 `json:"bytes,omitempty"`
}

// Rereplication is what a broker copies to its new volume. Bytes is nil if it is unknown.
type Rereplication struct {
	Broker   int32  `json:"broker"`
	Replicas int    `json:"replicas"`
	Bytes    *int64 `json:"bytes,omitempty"`
}

// Notice is a loss, or a condition or an event that the operator would report.
type Notice struct {
	// Object is the kind and the name, such as ReplicaSet/logs.
	Object  string `json:"object"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Bytes estimates the most that RecordsDeleted deletes from one replica of each partition. It is nil if that is unknown.
	Bytes *int64 `json:"bytes,omitempty"`
	// OnlyGroups marks a User's blocker after which the operator still grants its access to topics.
	OnlyGroups bool `json:"-"`
}

// Targets returns the targets of the steps with an action, in order.
func (p *Plan) Targets(action Action) (targets []string) {
	for _, step := range p.Steps {
		if step.Action == action {
			targets = append(targets, step.Target)
		}
	}
	return targets
}

// Copied returns how many replicas the moves and the replaced volumes copy, and their size. known is false if a size is missing.
func (p *Plan) Copied() (replicas int, bytes int64, known bool) {
	known = true
	add := func(copies int, size *int64) {
		if replicas += copies; size == nil {
			known = false
		} else {
			bytes += *size
		}
	}
	for _, move := range p.Moves {
		add(move.Copies, move.Bytes)
	}
	for _, r := range p.Rereplications {
		add(r.Replicas, r.Bytes)
	}
	return replicas, bytes, known
}
