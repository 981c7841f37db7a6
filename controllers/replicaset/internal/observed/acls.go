package observed

// ACLHostRanges reports whether ACLs for CIDR ranges are in force, according to the metadata or else the stored status.
func (snap Snapshot) ACLHostRanges() bool {
	if snap.State.Image == nil {
		return snap.RS.Status.ACLHostRanges
	}
	return snap.State.Image.ACLHostRanges()
}
