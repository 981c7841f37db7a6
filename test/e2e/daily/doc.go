// Package daily contains the specs of everyday jobs on a default cluster, as an administrator and as a tenant. See
// framework.NewTenancy.
package daily
