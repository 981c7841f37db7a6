# Highwater. `make help` lists the common targets, and `make help-all` the other entry points too.
SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# The same flags everywhere, so that the Kubernetes libraries compile once for the product, the tools and the
# API server of the tests.
export GOFLAGS := -trimpath
export CGO_ENABLED ?= 0
export GOTOOLCHAIN := local

VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X github.com/highwater-io/highwater/internal/buildinfo.Version=$(VERSION)
BIN := $(CURDIR)/bin
TOOL = go tool -modfile=hack/tools/go.mod
LINT = go tool -modfile=hack/tools/lint/go.mod
E2E = hack/e2e.sh
HELP = awk -v sections=$(1) 'BEGIN {FS = ":.*\#\#"} /^\#\#@/ {if (n++ == sections) exit; printf "\n%s\n", substr($$0, 5)} /^[a-zA-Z0-9_-]+:.*\#\#/ {printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# Seed of randomized tests; 0 picks one and prints it.
SEED ?= 0
KILLS ?= 20
MINUTES ?= 2
BACKEND ?= local
DIST ?= dist

##@ Common targets

.PHONY: demo
demo: build ## Run Highwater locally and show ISR changes, failover, a snapshot install and a reassignment.
	@hack/progress.sh "compiling the demo" go build -o $(BIN)/proofs/ ./test/demo
	$(BIN)/proofs/demo $(DEMO_ARGS)

.PHONY: build
build: ## Build highwater, highwater-node and highwater-operator into bin/.
	@hack/progress.sh "compiling highwater (1/3)" go build -ldflags '$(LDFLAGS)' -o $(BIN)/highwater ./cmd/highwater
	@ln -sf highwater $(BIN)/kubectl-highwater && ln -sf highwater $(BIN)/kubectl_complete-highwater
	@hack/progress.sh "compiling highwater-node (2/3)" go build -ldflags '$(LDFLAGS)' -o $(BIN)/highwater-node ./cmd/node
	@hack/progress.sh "compiling highwater-operator (3/3)" go build -ldflags '$(LDFLAGS)' -o $(BIN)/highwater-operator ./cmd/operator

.PHONY: deploy
deploy: ## Build the image, push it to REGISTRY=host/path and install the chart (docs/install.md).
	VERSION='$(VERSION)' hack/deploy.sh registry $(HELM_ARGS)

.PHONY: deploy-kind
deploy-kind: ## Build the image, load it into kind and install the chart; KIND_CLUSTER=kind.
	VERSION='$(VERSION)' hack/deploy.sh kind $(HELM_ARGS)

.PHONY: test-unit
test-unit: ## Run the tests that need no Kubernetes client, process or real-time wait (about a minute).
	hack/test-unit.sh $(TEST_ARGS)

.PHONY: test
test: ## Test every package and each operation, with fixed seeds.
	hack/test.sh $(TEST_ARGS)

.PHONY: test-race
test-race: ## Test the packages that have goroutines, and all controller specs, with the race detector.
	hack/test.sh --race $(TEST_ARGS)

.PHONY: e2e
e2e: ## Run the end-to-end suite; LABEL=smoke, BACKEND=local|kubelet|kubeconfig (docs/testing.md#end-to-end-tests).
	$(E2E) $(BACKEND) -label '$(LABEL)' -kills $(KILLS) -seed $(SEED) -minutes $(MINUTES) $(E2E_ARGS)

.PHONY: lint
lint: ## golangci-lint with the rules of .golangci.yml.
	$(LINT) golangci-lint run ./...
	lint=$$($(LINT) -n golangci-lint) && for module in hack/dist test/flux; do (cd $$module && "$$lint" run ./...) || exit; done

.PHONY: help
help:
	@$(call HELP,1)

.PHONY: help-all
help-all: ## Also list the targets for generated files, long tests and releases.
	@$(call HELP,-1)

##@ Generated files and docs

.PHONY: generate
generate: ## Deep copies of the API types.
	$(TOOL) controller-gen object:headerFile=hack/boilerplate.go.txt paths=./api/...

.PHONY: manifests
manifests: ## CRDs and RBAC from the markers in the code, and the chart's copies of config/.
	$(TOOL) controller-gen crd paths=./api/... output:crd:artifacts:config=config/crd/bases
	go run ./hack/crdbounds config/crd/bases/*.yaml
	$(TOOL) controller-gen rbac:roleName=highwater-operator paths=./controllers/... output:rbac:artifacts:config=config/rbac
	cp config/crd/bases/*.yaml charts/highwater/files/crds/
	cp config/rbac/role.yaml config/rbac/leader_election_role.yaml charts/highwater/files/rbac/
	cp config/prerequisites/retained_volumes.yaml charts/highwater/files/policy/
	cp config/prometheus/rules.yaml charts/highwater/files/prometheus/
	rm -f charts/highwater/files/grafana/*.json
	cp config/grafana/*.json charts/highwater/files/grafana/

.PHONY: docs
docs: build ## Generate the reference pages.
	go run ./hack/docgen

.PHONY: docs-check
docs-check: build ## Check generated pages, links, manifests, the quick start and the tutorial.
	go run ./hack/docgen -check
	go build -o $(BIN)/proofs/ ./hack/doccheck
	$(BIN)/proofs/doccheck $(DOCS_ARGS)

.PHONY: docs-site
docs-site: ## Build the documentation site in out/site; needs Python and npm.
	hack/docsite/build.sh

##@ Faults, compatibility and speed

.PHONY: sim
sim: ## Simulate quorums, clusters, groups, transactions, queues, mirrors and tiers under faults; SEED=n MUTANTS=1.
	go build -o $(BIN)/proofs/sim ./test/sim
	$(BIN)/proofs/sim $(if $(MUTANTS),-mutants) -seed=$(SEED) $(SIM_ARGS)

CRASH_LOG ?= -for=5m -cases=200000
.PHONY: crash-log
crash-log: ## Check log recovery after simulated power loss; CRASH_LOG="-for=1m -cases=10000" MUTANTS=1.
	go run ./test/crashlog $(if $(MUTANTS),-mutants $(CRASH_LOG_MUTANTS),$(CRASH_LOG))

.PHONY: fuzz
fuzz: ## Run every fuzz target; FUZZTIME=30s each.
	hack/fuzz.sh $@ $$(git grep -l '^func Fuzz' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

DURATION ?= 5m
.PHONY: chaos
chaos: build ## Check client histories under process, network and disk faults; DURATION=5m SEED=n CHAOS_ARGS=-relay.
	go build -o $(BIN)/proofs/ ./test/chaos
	$(BIN)/proofs/chaos -duration $(DURATION) -seed $(SEED) $(CHAOS_ARGS)

.PHONY: soak
soak: DURATION = 30m
soak: build ## Check retention, compaction, statuses and leaks under faults and rolling updates; DURATION=30m SEED=n MUTANTS=1.
	go build -o $(BIN)/proofs/ ./test/chaos
	$(BIN)/proofs/chaos -soak $(if $(MUTANTS),-mutants,-duration $(DURATION)) -seed $(SEED) $(CHAOS_ARGS)

.PHONY: journeys
journeys: build ## Check every record through random backups, restores, mirrors, promotions and losses; DURATION=5m SEED=1,2,3.
	go build -o $(BIN)/proofs/ ./test/chaos
	$(BIN)/proofs/chaos journeys -duration $(DURATION) -seed '$(SEED)' $(JOURNEYS_ARGS)

.PHONY: upgrade-test
upgrade-test: build ## Upgrade a cluster from each release, and roll back to the last; BASELINE=0.5.0 and ONLY=rolling select checks.
	hack/upgrade-test.sh $(UPGRADE_ARGS)

COMPAT := compat-kcat kafka-decode kafka-data kafka-import kafka-mirror kafka-peer kafka-diff compat-clients
.PHONY: compat
compat: ## Test against Apache Kafka and its clients; ONLY="kcat decode data import mirror peer diff clients".
compat: $(if $(ONLY),$(foreach part,$(ONLY),$(or $(filter %-$(part),$(COMPAT)),compat-$(part))),$(COMPAT))

.PHONY: bench
bench: ## Run the benchmarks in ONLY="kafka log quorum failover"; there are also mirror, tiered, restore, operator, plugin and features.
	$(MAKE) -k -j1 $(addprefix bench-,$(or $(ONLY),kafka log quorum failover))

##@ Release

.PHONY: release-check
release-check: ## Run every suite that has not passed on its inputs; FULL=1 adds the long ones, SUITES="lint sim" selects some.
	@go build -o $(BIN)/proofs/ ./hack/releasecheck
	@$(BIN)/proofs/releasecheck $(if $(FULL),-full) check $(SUITES)

.PHONY: release-status
release-status: ## Print the results of release-check for these sources, without running a suite.
	@go build -o $(BIN)/proofs/ ./hack/releasecheck
	@$(BIN)/proofs/releasecheck $(if $(FULL),-full) status $(SUITES)

.PHONY: dist
dist: ## Build the release artifacts into dist/; VERSION, REGISTRY, DOWNLOAD_URL, PLATFORMS (docs/releasing.md).
	go -C hack/dist run . build -root '$(CURDIR)' -out '$(DIST)' -version '$(VERSION)' -registry '$(REGISTRY)' -download-url '$(DOWNLOAD_URL)' -platforms '$(PLATFORMS)'

.PHONY: image-push
image-push: ## Build the multi-platform image and push it to REGISTRY=host/path.
	go -C hack/dist run . push -root '$(CURDIR)' -version '$(VERSION)' -registry '$(REGISTRY)' -platforms '$(PLATFORMS)'

# The remaining targets are tools, and parts of the targets above. make release-status FULL=1 lists the checks among them.

.PHONY: test-long
test-long: # Run the tests of make test with full-length sweeps and a random seed; SEED=n.
	hack/test.sh --long $(SEED) $(TEST_ARGS)

ROUNDS ?= 3
.PHONY: test-jitter
test-jitter: # Run the tests that start nodes with random delays compiled into the node; ROUNDS=3.
	hack/test-jitter.sh $(ROUNDS) $(TEST_ARGS)

.PHONY: lint-workflows
lint-workflows: # Check the GitHub Actions workflows with actionlint.
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

.PHONY: envtest
envtest: # Run the API and controller tests on envtest; FOCUS=text selects specs.
	KUBEBUILDER_ASSETS=$$(go run ./cmd/highwater dev assets) go test $(if $(FOCUS),./controllers -ginkgo.focus='$(FOCUS)',./api/... ./controllers/...)

.PHONY: crd-check
crd-check: # Install the CRDs on the oldest supported Kubernetes, which checks the cost of their rules, and run the API tests.
	hack/kube-versions.sh api oldest

.PHONY: alerts-test
alerts-test: # Validate and test the Prometheus alerts (needs promtool).
	hack/alerts-test.sh

.PHONY: objstore-test
objstore-test: # Test the object store clients against SeaweedFS, Azurite and fake-gcs-server (needs micromamba and npm).
	go test -count=1 -tags objstore ./internal/storage/tier/objstore/storeserver

.PHONY: monitoring-test
monitoring-test: # Check the chart's dashboards and alerts against a cluster under faults (needs prometheus).
	hack/monitoring-test.sh $(MONITORING_ARGS)

.PHONY: ui-test
ui-test: build # Test the page of kubectl highwater ui on a cluster under faults, and save screenshots in out/ui (needs Chromium).
	go build -o $(BIN)/proofs/ ./test/ui
	$(BIN)/proofs/ui $(UI_ARGS)

bench-%: build # Run one benchmark of test/bench; BENCH_ARGS=-help lists its flags.
	go build -o $(BIN)/proofs/ ./test/bench
	$(BIN)/proofs/bench $* $(BENCH_ARGS)

.PHONY: bench-mirror
bench-mirror: build # Compare the throughput and CPU of a Mirror with those of MirrorMaker 2 (needs Java and Maven).
	go build -o $(BIN)/proofs/ ./test/kafkamirror
	$(BIN)/proofs/kafkamirror -bench $(BENCH_ARGS)

.PHONY: kafka-decode
kafka-decode: build # Apache Kafka's own decoder reads our metadata log, snapshots and segments (needs Java and Maven).
	hack/kafka/verify.sh
	go build -o $(BIN)/proofs/kafka-decode ./test/kafkadecode/live
	$(BIN)/proofs/kafka-decode

.PHONY: kafka-data
kafka-data: build # Start Apache Kafka and Highwater on each other's data directories (needs Java and Maven).
	go build -o $(BIN)/proofs/kafka-data ./test/kafkadata
	$(BIN)/proofs/kafka-data

.PHONY: kafka-import
kafka-import: build # Import the topics of Apache Kafka over plaintext, TLS and SASL (needs Java and Maven).
	go build -o $(BIN)/proofs/kafka-import ./test/kafkaimport
	$(BIN)/proofs/kafka-import

.PHONY: kafka-mirror
kafka-mirror: build # Migrate from Apache Kafka with a Mirror while both sides are killed (needs Java and Maven); SOURCES="oracle 3.0.0".
	go build -o $(BIN)/proofs/ ./test/kafkamirror
	for version in $(or $(SOURCES),oracle 3.0.0); do KAFKA_VERSION=$$version $(BIN)/proofs/kafkamirror || exit; done

.PHONY: kafka-peer
kafka-peer: build # Run Apache Kafka's tools, broker and controller in a Highwater cluster (needs Java and Maven).
	go build -o $(BIN)/proofs/kafka-peer ./test/kafkapeer
	$(BIN)/proofs/kafka-peer

.PHONY: dist-test
dist-test: # Verify the artifacts of make dist, and use Highwater from the archive and from a clone; PLATFORMS.
	go -C hack/dist test ./...
	go build -o $(BIN)/proofs/ ./test/dist
	$(BIN)/proofs/dist -platforms '$(PLATFORMS)'

.PHONY: apiserver
apiserver: # Find, fetch or build the API server that the tests and the local cluster run (minutes when cold).
	go run ./cmd/highwater dev assets

.PHONY: generated-clean
generated-clean: generate manifests docs # Fail when generated files differ from what is committed.
	@changed=$$(git status --porcelain --untracked-files=all -- api config docs/reference.md docs/reference charts/highwater/files) && \
		if [[ -n $$changed ]]; then printf 'generated-clean: these files differ from HEAD; review and commit them:\n%s\n' "$$changed" >&2; exit 1; fi
	go mod tidy -diff
	go -C hack/dist mod tidy -diff
	go -C hack/etcdload mod tidy -diff
	go -C examples/envtest mod tidy -diff
	go -C test/flux mod tidy -diff
	go -C test/compat/clients/go mod tidy -diff

.PHONY: e2e-versions
e2e-versions: # API validation and smoke specs on the supported Kubernetes versions; KUBERNETES="1.31 1.33 newest".
	hack/kube-versions.sh smoke $(KUBERNETES)

.PHONY: helm-test
helm-test: # Render the chart, then install, test, upgrade and uninstall its package (needs root or KUBECONFIG).
	hack/helm-test.sh $(HELM_TEST_ARGS)

.PHONY: e2e-operations
e2e-operations: # Roll, scale, drain, replace volumes and hibernate while the operator is killed; SEED=n.
	$(E2E) $(BACKEND) -label operations -seed $(SEED) $(OPERATIONS_ARGS)

.PHONY: compat-kcat
compat-kcat: # Produce and consume with kcat; as root, installs it with apt if it is missing.
	@test/compat/clients/install.sh kcat >/dev/null
	$(E2E) local -label kcat $(KCAT_ARGS)

.PHONY: example-test
example-test: # Run the highwatertest example from outside the checkout.
	hack/example-test.sh

.PHONY: compat-clients
compat-clients: build # Run clients, tools, Streams, Connect, Flink and MirrorMaker, and update docs/clients.md; CLIENTS=a,b KAFKA=1|3.
	go build -o $(BIN)/proofs/ ./test/compat
	$(BIN)/proofs/compat -only='$(CLIENTS)' $(if $(KAFKA),-kafka=$(KAFKA),-write) $(COMPAT_ARGS)

.PHONY: kafka-diff
kafka-diff: build # Send the same requests to Apache Kafka and Highwater and compare the responses (needs Java and Maven); SEED=n.
	go build -o $(BIN)/proofs/ ./test/kafkadiff
	$(BIN)/proofs/kafkadiff -seed=$(SEED) $(DIFF_ARGS)

.PHONY: limits
limits: build # Send oversized and stalling requests to a node limited to 512 MiB; print its peak RSS and a second tenant's worst latency.
	go build -o $(BIN)/proofs/ ./test/limits
	$(BIN)/proofs/limits $(LIMITS_ARGS)
