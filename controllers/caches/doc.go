// Package caches organizes and bounds the operator's caches of Kubernetes objects.
//
// Its indexes list Partitions, Topics and Users by what they reference.
//
// The code in children_*.go bounds the memory of the operator's caches of built-in kinds, such as Pods and Secrets.
//
// The caches select by label, and anyone who can create such an object can set the label. An object that does not refer to
// Highwater in any other way is therefore not cached. The others are cached whole within a Budget, and beyond it as
// summaries: enough metadata to select the object, to route its events and to tell whether it is being deleted. Client
// replaces a summary with the object from the API server, so an exhausted budget costs requests but changes no decision.
//
// The operator's budget is 1/6 of GOMEMLIMIT, which defaults to 75% of its container's limit. A Pod counts 4 times its
// encoded size, and a summary takes about 2 KB.
package caches
