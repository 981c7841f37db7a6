// Package vfs defines the engine's file system interface. It has an operating system implementation, an in-memory one
// that loses unsynced data in a simulated crash, and a wrapper that injects errors.
package vfs
