package metadata

// NumScramCredentials returns the number of SCRAM credentials. A user has at most one per mechanism.
func (im *Image) NumScramCredentials() int { return im.scram.len() }

// NumQuotaEntities returns the number of entities that have at least one quota.
func (im *Image) NumQuotaEntities() int { return im.quotas.len() }

// QuotasOf returns the quotas of exactly this entity, ordered by key. The order of the entity's parts does not matter.
func (im *Image) QuotasOf(entity []QuotaEntity) []QuotaValue {
	_, key := quotaKey(entity)
	q, ok := im.quotas.get(key)
	if !ok {
		return nil
	}
	values := make([]QuotaValue, 0, q.values.len())
	for key, value := range q.values.all() {
		values = append(values, QuotaValue{key, value})
	}
	return values
}
