// Package wait polls a condition in tests and benchmarks.
//
// [Scaled] multiplies test timeouts by HIGHWATER_TEST_SCALE, for slow or busy machines.
package wait
