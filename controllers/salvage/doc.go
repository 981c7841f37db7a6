// Package salvage keeps one stored object from breaking every list and watch of its kind.
//
// An older CRD may have admitted a value that the Go types cannot decode. Transport removes such values from the API
// server's responses, so the object stays visible, with its identity, references and policies, and is never mistaken for a
// deleted one. A spec that lost a value must not be applied: reconcilers check Problem and report it instead.
//
// It works below the client because controller-runtime has no hook for decoding, and because lenient API types would hand
// incomplete objects to every other program that imports them.
package salvage
