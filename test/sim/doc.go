// Sim plays schedules of faults against the production state machines and executors (test/sim/simulator), for `make sim`.
// It counts what happened, repeats some schedules to check that they are deterministic, and shrinks a failing one.
//
// With -mutants, it checks the checkers: it builds a copy of itself with deliberate bugs, and fails if one is not caught.
package main
