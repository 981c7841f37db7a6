// Package charthook implements the Helm chart's hooks: applying its optional ReplicaSet, and helm test. They run in the
// operator's image, which has neither a shell nor kubectl.
package charthook

import "time"

const pollInterval = 500 * time.Millisecond
