// Package testscale multiplies test timeouts by HIGHWATER_TEST_SCALE, for slow or busy machines.
package testscale
