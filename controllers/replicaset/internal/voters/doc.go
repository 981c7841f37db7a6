// Package voters changes the voter set of the metadata quorum, one voter at a time.
package voters
