// Package listeners maintains the Services and the NetworkPolicy, and passes each broker its external addresses. A
// changed listener keeps its Service until no pod serves its earlier form.
package listeners
