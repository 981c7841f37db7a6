// Package voters chooses the voters of the metadata quorum, and changes the voter set one voter at a time.
package voters
