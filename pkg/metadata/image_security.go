package metadata

// SameACLs reports, in constant time, that no ACL differs between the images. It may return false for equal ACLs that
// were loaded separately, as from a snapshot.
func (im *Image) SameACLs(other *Image) bool { return im.acls == other.acls }

// SameScramCredentials is SameACLs for SCRAM credentials.
func (im *Image) SameScramCredentials(other *Image) bool { return im.scram == other.scram }

// SameQuotas is SameACLs for client quotas.
func (im *Image) SameQuotas(other *Image) bool { return im.quotas == other.quotas }
