// Package status tests when the operator writes statuses.
//
// idle_specs.go uses the API server's audit log to test that the operator writes nothing at steady state.
//
// latency_specs.go measures how quickly a Partition's status follows its ISR. All timestamps come from outside the
// operator: commits from an independent metadata log reader, statuses from a watch, and fetches from the fault proxy.
package status
