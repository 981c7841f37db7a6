// Package tiering connects a broker to its cluster's bucket. It runs an archiver for each uploaded partition that the broker
// leads, and serves consumers from the bucket through a cache. One broker, the keeper, also backs up the metadata, maintains the
// restore points and removes the objects of deleted topics.
//
// No request to the store is made with a replica locked, or on behalf of a producer or a follower.
package tiering
