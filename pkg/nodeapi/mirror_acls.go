package nodeapi

// MirrorACLsPath returns the MirrorACLs of the query parameter name.
const MirrorACLsPath = "/mirrors/acls"

// The limits of MirrorACLs: the ACLs, and the bytes of their names, principals and hosts. Beyond them it has a Problem.
const (
	MaxSourceACLs     = 100_000
	MaxSourceACLBytes = 8 << 20
)

// MirrorACLs has all ACLs of a Mirror's source, or a Problem.
type MirrorACLs struct {
	// Disabled is set if the source has no authorizer, so that every client may do everything.
	Disabled bool           `json:"disabled,omitempty"`
	ACLs     []SourceACL    `json:"acls,omitempty"`
	Problem  *MirrorProblem `json:"problem,omitempty"`
}

// SourceACL has the codes of Kafka's protocol.
type SourceACL struct {
	Resource   int8   `json:"resource"`
	Name       string `json:"name"`
	Pattern    int8   `json:"pattern"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  int8   `json:"operation"`
	Permission int8   `json:"permission"`
}
