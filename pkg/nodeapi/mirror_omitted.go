package nodeapi

// MirrorOmittedPath returns the MirrorOmitted of the query parameter name, with up to MaxOmittedNames of each kind.
const MirrorOmittedPath = "/mirrors/omitted"

// MaxOmittedNames limits Omitted.Names.
const MaxOmittedNames = 10_000

// MirrorOmitted has the topics and groups of a source that a Mirror does not copy.
type MirrorOmitted struct {
	Topics Omitted `json:"topics"`
	Groups Omitted `json:"groups"`
	// Problem is set if the groups, or both kinds, could not be listed.
	Problem *MirrorProblem `json:"problem,omitempty"`
}

// Omitted compares a Selector with the names that a source lists.
type Omitted struct {
	// Count is the number of names that are not copied, and Names has the first in alphabetical order.
	Count int      `json:"count"`
	Names []string `json:"names,omitempty"`
	// Unmatched has the patterns that match no name.
	Unmatched []string `json:"unmatched,omitempty"`
}
