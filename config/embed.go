package config

import "embed"

// Manifests are the kustomize files of this directory, without the samples.
//
//go:embed crd rbac manager prerequisites operator dev
var Manifests embed.FS
