// Package mirrors copies topics and group offsets from other clusters.
//
// The metadata specifies which topics are mirrored (mirrorlink), and a file how to reach their sources. The Service keeps a
// mirror.Copier for each such partition that the broker leads, and a worker for each entry of the file. A worker follows the
// source's metadata, runs up to 8 fetchers for each of the source's leaders, and copies the offsets of the groups that
// this broker coordinates. The operator creates the topics and changes their links; it learns of the source only
// through this package.
//
// A partition's mutex is taken before its replica's, and is never held during a request to the source.
package mirrors
