// Package oracle judges what the chaos test, the soak test and the journeys observed.
//
// [Claims] measures for how long the claims of a status contradict the behaviour of the cluster.
//
// [JudgeGrowth] decides whether the use of a resource levels off.
//
// [Jobs] checks that a queue accepts or dead-letters every record whose produce was acknowledged.
package oracle
