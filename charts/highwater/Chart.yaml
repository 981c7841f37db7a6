apiVersion: v2
name: highwater
description: Kubernetes operator for Kafka-compatible replicated logs
type: application
# In a checkout, both are a prerelease of the next release. make dist replaces them with VERSION.
version: 0.6.0-dev
appVersion: "0.6.0-dev"
kubeVersion: ">=1.31.0-0"
home: https://github.com/highwater-io/highwater
sources:
- https://github.com/highwater-io/highwater
keywords: [kafka, replication, log, operator]
annotations:
  artifacthub.io/license: Apache-2.0
