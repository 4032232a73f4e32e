# `make` alone lists the targets. docs/contributing/README.md says when to use each.
NFPM_VERSION = v2.43.0

GO       ?= go
# With -trimpath, all clones and the sources of earlier releases share Go's build cache. Debugging
# information would take a fifth of the compiler's time; stack traces and profiles do not need it.
# Less garbage collection in the compiler saves another fifth.
export GOFLAGS := -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=400' $(shell $(GO) env GOFLAGS)
VERSION  := $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' queen/version.go)
COMMIT   := $(shell git describe --always --dirty --exclude='*' 2>/dev/null)
PREFIX   ?= /usr/local
# Some shells do not expand the tilde in PREFIX=~/.local.
INSTALL_DIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))
DIST     ?= dist
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
# The oldest version that the chart accepts, and the first whose updates obey minReadySeconds.
KUBERNETES ?= 1.30.3 1.34.3

PKG      ?= ./...
TAGS     ?=
NAME      = list
# Tests often wait for PostgreSQL or a timer, so more of them run at once than there are CPUs. make lint runs vet.
CPUS     := $(shell getconf _NPROCESSORS_ONLN)
TESTFLAGS ?= -vet=off -timeout 40m -p $(shell echo $$(($(CPUS) + 1))) -parallel 4
# The combined fault test takes minutes, so it has its own targets.
FAULT_TEST := ^TestAllFeaturesUnderFaults$$
# These packages have goroutines that share state, so the gate runs them with the race detector.
RACE     ?= dedup kafkawire queen queen/budget queen/client store/internal/connpool \
	$(addprefix kafkawire/internal/,coordinator fairshare fetchsession peerwatch sharesession) \
	$(addprefix queen/internal/,catalog delivery groupcommit objectstore peerlink reader task writer)
# The slowest packages start first, so that they do not run alone at the end.
SLOWEST  := $(addprefix compat/,workers upgrade manual) cmd/queen queen/internal/deliverymodel store $(addprefix queen/internal/blackbox/,consume write storage)
NOT_RACE  = $(addprefix ./,$(SLOWEST) $(filter-out $(SLOWEST) $(RACE),$(patsubst queenmq/%,%,$(or $(shell $(GO) list -tags long ./...),$(error go list has failed)))))

# Test packages share one queen binary and one PostgreSQL, instead of each making its own.
BUILD_TEST_BINARY := $(GO) build -buildvcs=false -ldflags=-w -o bin/test/queen ./cmd/queen
TEST_BINARY := QUEEN_BINARY='$(or $(QUEEN_BINARY),$(CURDIR)/bin/test/queen)'
WITH_SERVER := $(GO) run ./store/storetest/internal/withserver
GO_TEST := $(TEST_BINARY) $(WITH_SERVER) $(GO) test
TEST_TOOLS := postgresql pgbouncer kcat jq curl openssl python3
TAG_TOOLS = $(if $(findstring long,$(TAGS)),node npm pytest venv) $(if $(findstring release,$(TAGS)),chromium seaweedfs)
# .ci/need installs some tools in bin, and Debian installs haproxy outside a user's PATH.
export PATH := $(PATH):/usr/sbin:$(CURDIR)/bin/etcd/bin:$(CURDIR)/bin/seaweedfs/bin
LINTER := $(CURDIR)/bin/golangci-lint/bin/golangci-lint
# In a shared cache, the linter would find the results of another clone, with paths that no exclusion matches.
export GOLANGCI_LINT_CACHE := $(CURDIR)/bin/lint-cache
MAKEFLAGS += --no-print-directory

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", gap, substr($$0, 5); gap = "\n" } \
		/^[a-z0-9-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Getting started

.PHONY: run
run: build ## Start a broker with embedded PostgreSQL (ARGS='--kafka-addr …')
	@.ci/need postgresql
	@exec bin/queen serve $(ARGS)

.PHONY: build
build: ## Compile bin/queen
	@$(GO) build -buildvcs=false -ldflags '-X main.version=$(VERSION) -X main.commit=$(COMMIT)' -o bin/queen ./cmd/queen

.PHONY: test
test: ## Run the quick tests, installing missing tools first; or a selection (PKG=./store/... ARGS='-run Name' TAGS=long,release)
	@.ci/need $(TEST_TOOLS) $(TAG_TOOLS)
	@$(BUILD_TEST_BINARY)
	@$(GO_TEST) $(TESTFLAGS) -tags '$(TAGS)' -skip '$(FAULT_TEST)' $(PKG) $(ARGS)

.PHONY: fmt
fmt: ## Format all Go files
	@.ci/need golangci-lint
	$(LINTER) fmt

# No result comes from Go's cache, which misses what a test reads through other programs. The fault test
# keeps two cores busy and has deadlines, so nothing runs beside it.
gate release-check: export GOFLAGS += -count=1

.PHONY: gate
gate: ## Run what CI runs: the quick and the long tests, some with the race detector, the fault test and the linters
	@.ci/timed $(MAKE) test TAGS=long PKG='$(NOT_RACE)'
	@.ci/timed $(MAKE) race
	@.ci/timed $(MAKE) faults
	@.ci/timed $(MAKE) lint

##@ Packages

.PHONY: install
install: ## Install the binary, shell completions and the manual (PREFIX=/usr/local)
	GO='$(GO)' VERSION='$(VERSION)' COMMIT='$(COMMIT)' cmd/queen/packaging/stage.sh '$(INSTALL_DIR)'

.PHONY: uninstall
uninstall: ## Remove the installed files, but no data (PREFIX=/usr/local)
	cd '$(INSTALL_DIR)' && rm -rf share/doc/queen share/queen && rm -f bin/queen share/bash-completion/completions/queen \
		share/zsh/site-functions/_queen share/fish/vendor_completions.d/queen.fish

.PHONY: dist
dist: ## Build archives, Debian packages and the Python and Node packages in dist (PLATFORMS='linux/amd64 darwin/arm64')
	@.ci/need python3 venv node npm
	GO='$(GO)' VERSION='$(VERSION)' COMMIT='$(COMMIT)' NFPM='$(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)' \
		cmd/queen/packaging/dist.sh '$(DIST)' $(PLATFORMS)

.PHONY: install-test
install-test: ## Test make install, the Debian package and the image of the last commit (root on Debian; BASE_IMAGES=pull uses the real base images)
	@.ci/need postgresql kcat jq curl ip buildah debootstrap docker-compose
	$(GO) test -count=1 -vet=off -v -timeout 60m -tags install,long -skip '^TestChart' ./cmd/queen/packaging $(ARGS)

.PHONY: helm-test
helm-test: ## Install the Helm chart on a local Kubernetes API server, and run brokers from its pods (Linux; KUBERNETES=1.33.4)
	@set -e; for version in $(KUBERNETES); do echo "Kubernetes $$version"; \
		KUBERNETES_VERSION=$$version .ci/need postgresql kubernetes-helm kubernetes-server etcd; \
		$(GO) test -count=1 -v -timeout 30m -tags install,long -run '^TestChart' ./cmd/queen/packaging $(ARGS); done

##@ Development

.PHONY: lint
lint: ## Run the checks that start no broker: formatting, linters and go.mod
	@.ci/need golangci-lint gcc
	GO='$(GO)' LINTER='$(LINTER)' .ci/lint

# The race detector changes allocations and timing, so files with the constraint !race run without it.
.PHONY: race
race: ## Run the quick and long tests of some packages with the race detector (RACE='queen/client dedup')
	@.ci/need $(TEST_TOOLS) gcc
	@$(BUILD_TEST_BINARY)
	@$(GO_TEST) -race $(TESTFLAGS) -tags long $(addprefix ./,$(RACE)) $(ARGS)
	@files=$$(grep -l '^//go:build.*!race' $(addsuffix /*_test.go,$(RACE))); \
		[ -z "$$files" ] || $(GO_TEST) $(TESTFLAGS) -tags long -run "^($$(sed -n 's/^func \(Test[^(]*\).*/\1/p' $$files | paste -sd '|' -))$$" $$(dirname $$files | sort -u | sed 's|^|./|')

.PHONY: fuzz
fuzz: ## Run each fuzz target (FUZZTIME=10s)
	@.ci/need postgresql
	@targets=$$(git grep -o '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go') && echo "$$targets" | sed 's|/[^/]*:func | |' | while read -r package name; do \
		$(WITH_SERVER) $(GO) test -vet=off -tags long -run '^$$' -fuzz "^$$name$$" -fuzztime $(or $(FUZZTIME),10s) "./$$package" </dev/null || exit 1; done

.PHONY: build-macos
build-macos: ## Check that all packages compile for macOS
	GOOS=darwin $(GO) build ./...

.PHONY: golden
golden: ## Regenerate golden files and the manual's tables; review with git diff
	@.ci/need postgresql jq curl
	$(GO) test -tags long,release -run '^TestManualLists' ./compat/manual -update
	$(GO) test -tags long $$(grep -rl --include='*_test.go' --exclude-dir=compat 'Bool("update"' . | xargs -n1 dirname | sort -u) -update

.PHONY: manual-test
manual-test: ## Run the examples of each page of the manual on a broker of its own (PAGE=jobs)
	@.ci/need $(TEST_TOOLS) node npm venv
	@$(BUILD_TEST_BINARY)
	$(TEST_BINARY) $(GO) test -count=1 $(TESTFLAGS) -tags long,release -run '^TestManualExamplesPrintWhatTheyShow$$/^$(PAGE)$(if $(filter production%,$(PAGE)),|^TestManualProduction)' ./compat/manual

.PHONY: bench
bench: build ## Run a measurement, or show how (NAME=report ARGS='-tables small' AGAINST=main; NAME=go PKG=./dedup)
	@GO='$(GO)' compat/report/bench.sh $(NAME) $(ARGS)

.PHONY: release-check
release-check: ## Check a release's commit beyond the gate (RELEASE_STEPS='clients helm')
	@.ci/release-check $(RELEASE_STEPS)

##@ Compatibility

.PHONY: compat
compat: ## Run the Kafka conformance suite against Queen or another broker (SEEDS=host:port)
	@.ci/need postgresql kcat jq curl openssl
	COMPAT_SEEDS=$(SEEDS) $(GO) test -count=1 -tags long -run '^TestSuite$$' ./compat

.PHONY: compat-kafka
compat-kafka: ## Run that suite against Apache Kafka, compare its responses with Queen's, and run its console tools
	@.ci/need postgresql java maven
	$(GO) test -count=1 -p 1 -timeout 20m -tags clients,long ./compat/kafkanode ./compat/diff $(ARGS)

.PHONY: migrate-test
migrate-test: ## Move topics, groups, Streams and Flink from Apache Kafka with queen mirror (ARGS='-run Flink')
	@.ci/need postgresql kcat jdk maven
	$(GO) test -count=1 -timeout 60m -tags clients,long ./compat/migrate $(ARGS)

.PHONY: clients
clients: ## Test third-party clients, serializers and the Queen MQ SDK (CLIENTS='sarama kafkajs'; ARGS=-kafka runs them on Apache Kafka)
	@.ci/need postgresql kcat jdk maven node npm venv gcc $(if $(ARGS)$(CLIENTS),,burrow)
	$(GO) run ./compat/clients/run $(ARGS) $(CLIENTS)
	$(if $(ARGS)$(CLIENTS),,$(GO) test -count=1 -timeout 20m -tags clients,long -run 'BearerToken|Burrow|Debezium|JobQueues|JavaAPI|ReplicasAreBrokers|Serializers' ./compat/clients)
	$(if $(ARGS)$(CLIENTS),,$(GO) test -count=1 -tags clients,long -run JavaAvro ./queen/internal/registry/avro)
	$(if $(ARGS)$(CLIENTS),,$(GO) test -count=1 -tags clients,long,release -run JUnit ./cmd/queen)

.PHONY: postgres-majors
postgres-majors: ## Run the tests on each supported PostgreSQL version (MAJORS='14 18' PKG=./store ARGS='-run Name')
	@.ci/need pgbouncer kcat jq curl node npm pytest venv chromium seaweedfs
	@$(BUILD_TEST_BINARY)
	$(TEST_BINARY) $(GO) run ./compat/pgmajors/run -majors '$(MAJORS)' -- $(WITH_SERVER) $(GO) test -count=1 $(TESTFLAGS) -tags long,release $(ARGS) \
		$(if $(filter ./...,$(PKG)),./store/... ./queen/... ./kafkawire ./cmd/queen,$(PKG))

.PHONY: kafka
kafka: ## Start a local Apache Kafka node
	@.ci/need java maven
	@$(GO) build -o bin/kafkanode ./compat/kafkanode/run
	@exec bin/kafkanode

##@ Fault tests

.PHONY: faults
faults: ## Run all features with each fault once
	@.ci/need postgresql python3 venv node
	@$(BUILD_TEST_BINARY)
	$(TEST_BINARY) $(GO) test -count=1 -vet=off -timeout 20m -tags long -run '$(FAULT_TEST)' ./compat/chaos $(ARGS)

.PHONY: faults-race
faults-race: ## The same with the race detector in the brokers, and without an object store
	@.ci/need postgresql gcc python3 venv node
	@$(GO) build -buildvcs=false -race -o bin/race/queen ./cmd/queen
	QUEEN_BINARY='$(CURDIR)/bin/race/queen' CHAOS_STORAGE=database $(GO) test -count=1 -vet=off -timeout 20m -tags long -run '$(FAULT_TEST)' ./compat/chaos $(ARGS)

.PHONY: chaos
chaos: ## Run all features at once under faults, for CHAOS_TIME per seed (CHAOS_TIME=10m CHAOS_SEED=1,2,3)
	@.ci/need postgresql python3 venv node
	CHAOS_TIME=$(or $(CHAOS_TIME),10m) CHAOS_SEED=$(CHAOS_SEED) $(GO) test -count=1 -v -timeout 24h -tags long -run '$(FAULT_TEST)' ./compat/chaos

.PHONY: client-faults
client-faults: ## Run third-party Kafka clients on three brokers under faults (CLIENTS='java kafkajs' SETUPS=balancer FAULTS=kill; SETUPS=kafka uses Apache Kafka)
	@.ci/need postgresql jdk maven node npm venv gcc
	@$(if $(QUEEN_BINARY),,$(BUILD_TEST_BINARY))
	$(TEST_BINARY) $(GO) test -count=1 -vet=off -v -timeout 2h -parallel $(CPUS) -tags clients,long -run '^TestStockClients' ./compat/clientfaults $(ARGS)

.PHONY: client-faults-short
client-faults-short: ## The part of it that the release check runs
	@$(MAKE) client-faults CLIENTS='java librdkafka acks-0 kafkajs' SETUPS='direct balancer' FAULTS='freeze-kill postgres-down stall-short'

CLUSTER_TOOLS := postgresql patroni pgbackrest haproxy etcd

.PHONY: cluster
cluster: build ## Start the Patroni cluster of cmd/queen/packaging/cluster on loopback
	@.ci/need $(CLUSTER_TOOLS)
	@ln -sf patroni/bin/patronictl bin/patronictl
	@$(GO) build -buildvcs=false -o bin/cluster ./compat/internal/cluster/run
	@exec bin/cluster $(ARGS)

.PHONY: cluster-test
cluster-test: ## Run all features on that cluster through an upgrade and failovers, and recover it to a point in time (CLUSTER_ROUNDS=1)
	@.ci/need $(CLUSTER_TOOLS) seaweedfs curl strace python3 venv node
	@$(BUILD_TEST_BINARY)
	$(TEST_BINARY) CLUSTER_ROUNDS=$(or $(CLUSTER_ROUNDS),1) $(GO) test -count=1 -v -timeout 24h -tags cluster,long,release -run '^TestCluster' ./compat/chaos $(ARGS)

.PHONY: deploy-test
deploy-test: ## Check that no group rebalances while brokers restart and one is killed (DEPLOY_GROUPS=50)
	@.ci/need postgresql
	DEPLOY_GROUPS=$(or $(DEPLOY_GROUPS),50) $(GO) test -tags soak,long,release -count=1 -v -timeout 20m -run 'SurviveADeploy$$' ./compat/e2e

.PHONY: soak
soak: ## Run all features across PostgreSQL's wraparound, and check that nothing keeps growing (SOAK_TIME=1h)
	@.ci/need postgresql seaweedfs
	SOAK_TIME=$(or $(SOAK_TIME),1h) $(GO) test -count=1 -vet=off -v -timeout 0 -tags soak,long ./compat/soak

.PHONY: mutants
mutants: ## Inject known bugs into the files changed since BASE, and check that a test catches each (BASE=main; MUTANTS=. runs all)
	@.ci/need postgresql pgbouncer
	$(WITH_SERVER) $(GO) run ./compat/mutants -base '$(or $(BASE),main)' -run '$(MUTANTS)'
