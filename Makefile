# `make` alone lists the targets.
GOLANGCI_LINT_VERSION = v2.13.2
NFPM_VERSION          = v2.43.0
BENCHSTAT_VERSION     = v0.0.0-20260908200009-22c9c6c9d4da

GO       ?= go
GOBIN    := $(or $(shell $(GO) env GOBIN),$(shell $(GO) env GOPATH)/bin)
VERSION  := $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' queen/version.go)
COMMIT   := $(shell git describe --always --dirty --exclude='*' 2>/dev/null)
BUILD    := $(GO) build -buildvcs=false -ldflags '-X main.version=$(VERSION) -X main.commit=$(COMMIT)'
PREFIX   ?= /usr/local
# Some shells do not expand the tilde in PREFIX=~/.local.
INSTALL_DIR = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))
DIST     ?= dist
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
PKG      ?= ./...
# Build tags for make test. Tests with the tag long are left to make check.
TAGS     ?=
# Tests often wait for PostgreSQL, so run one package more than there are CPUs. make lint runs vet.
TESTFLAGS ?= -vet=off -timeout 20m -p $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 1)))
FUZZTIME ?= 10s
BASE     ?= main
COUNT    ?= 10
BENCH    ?= .
CHAOS_TIME ?= 10m
SOAK_TIME ?= 1h
WORKERS_TIME ?= 3m
PARKED ?= 1000
SNAPSHOT_TIME ?= 5m
CHAOS_SEED ?=
CLUSTER_ROUNDS ?= 1
# The oldest version that the chart accepts, and the first whose updates obey minReadySeconds.
KUBERNETES ?= 1.30.3 1.34.3
CHURN_TIME ?= 3m
CHURN_MEMBERS ?= 50
DEPLOY_GROUPS ?= 50
MAJORS     ?=
# Packages whose tests depend on the PostgreSQL version.
MAJORS_PKG := $(if $(filter ./...,$(PKG)),./store/... ./queen/... ./kafkawire ./cmd/queen,$(PKG))
FINISHED   ?= 100 10000 100000 1000000
SCALE      ?= partitions connections log
# Packages whose tests need no database.
SHORT    := ./cmd ./dedup/... ./kafkawire/... ./queen/httpapi/...
# The combined fault test takes minutes, so it has its own targets.
FAULT_TEST := ^TestAllFeaturesUnderFaults$$
RACE     ?= ./dedup/... ./kafkawire/... ./queen/... ./store/...
# Tests of dedup's data structures that use one goroutine and take minutes with -race.
RACE_SKIP := ^Test(MergedMemoryMissesNothing|BlockFindsWhat|Filter(IsAsPrecise|CostsWhat|NamesEvery|OfManyShards))
# Packages with tests that the race target does not run: those outside RACE, those with a file that
# -race excludes, and dedup for RACE_SKIP.
TEST_FILES := '{{.ImportPath}}:{{join .TestGoFiles ","}}:{{join .XTestGoFiles ","}}'
NOT_RACED = $(sort queenmq/dedup $(foreach p,$(filter-out $(shell $(GO) list -race -tags long -f $(TEST_FILES) $(RACE)), \
	$(shell $(GO) list -tags long -f $(TEST_FILES) ./...)),$(firstword $(subst :, ,$(p)))))
RELEASE_STEPS ?= compat-kafka migrate-test clients sdk schema-registry diff mutants postgres-majors install-test helm-test deploy-test cluster-test chaos-all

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
	@$(BUILD) -o bin/queen ./cmd/queen

.PHONY: test
test: bin/test/queen ## Run the tests, installing missing tools first (PKG=./store/..., TAGS=long adds the long ones)
	@.ci/need postgresql pgbouncer kcat jq curl openssl python3
	$(TEST_BINARY) $(GO) test $(TESTFLAGS) -tags '$(TAGS)' -skip '$(FAULT_TEST)' $(PKG)

# Test packages share these binaries instead of each linking its own.
TEST_BINARY := QUEEN_BINARY='$(or $(QUEEN_BINARY),$(CURDIR)/bin/test/queen)'
.PHONY: bin/test/queen bin/race/queen
bin/test/queen:
	@$(GO) build -buildvcs=false -o $@ ./cmd/queen
bin/race/queen:
	@.ci/need gcc
	@$(GO) build -buildvcs=false -race -o $@ ./cmd/queen

.PHONY: fmt
fmt: $(GOBIN)/golangci-lint ## Format all Go files
	$(GOBIN)/golangci-lint fmt

# franz-go's tests mostly wait, so the checks that need only the CPU run beside them. A test that
# race runs is not repeated without -race.
.PHONY: check gate
gate: check
check: ## Run all tests, including the long ones, and all other checks; use before pushing
	@.ci/need postgresql gcc
	@$(MAKE) --no-print-directory -j2 kgo static
	@$(MAKE) --no-print-directory test TAGS=long PKG='$(if $(filter queenmq/cmd/queen,$(NOT_RACED)),$(NOT_RACED),$(error go list failed))'
	@$(MAKE) --no-print-directory race test-console test-s3 upgrade-test faults
	@$(MAKE) --no-print-directory fuzz FUZZTIME=500x

##@ Packages

.PHONY: install
install: ## Install the binary, shell completions and the manual (PREFIX=/usr/local)
	GO='$(GO)' VERSION='$(VERSION)' COMMIT='$(COMMIT)' cmd/queen/packaging/stage.sh '$(INSTALL_DIR)'

.PHONY: uninstall
uninstall: ## Remove the installed files, but no data (PREFIX=/usr/local)
	cd '$(INSTALL_DIR)' && rm -rf share/doc/queen share/queen && rm -f bin/queen share/bash-completion/completions/queen \
		share/zsh/site-functions/_queen share/fish/vendor_completions.d/queen.fish

.PHONY: dist
dist: ## Build archives and Debian packages in dist (PLATFORMS='linux/amd64 darwin/arm64')
	GO='$(GO)' VERSION='$(VERSION)' COMMIT='$(COMMIT)' NFPM='$(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)' \
		cmd/queen/packaging/dist.sh '$(DIST)' $(PLATFORMS)

.PHONY: install-test
install-test: ## Test make install and the Debian package, built from the last commit
	@.ci/need postgresql kcat
	$(GO) test -count=1 -v -timeout 30m -tags install ./cmd/queen/packaging

.PHONY: helm-test
helm-test: ## Install the Helm chart on a local Kubernetes API server, and run brokers from its pods (Linux; KUBERNETES=1.33.4)
	@set -e; for version in $(KUBERNETES); do echo "Kubernetes $$version"; \
		KUBERNETES_VERSION=$$version .ci/need postgresql kubernetes-helm kubernetes-server etcd; \
		$(GO) test -count=1 -v -timeout 30m -tags helm -run '^TestChart' ./cmd/queen/packaging $(ARGS); done

##@ Development

.PHONY: short
short: ## Run the tests that need no database
	$(GO) test $(SHORT)

.PHONY: race
race: ## Run the tests, including the long ones, with the race detector, except cmd and compat
	@.ci/need postgresql pgbouncer gcc
	$(GO) test -race $(TESTFLAGS) -tags long -skip '$(RACE_SKIP)' $(RACE)

# One step at a time, so that make -j2 leaves the other job to kgo, which mostly waits.
.PHONY: static
static: ## Run the checks that start no broker: formatting, builds, linters and go.mod
	@MAKEFLAGS= nice $(MAKE) --no-print-directory fmt-check builds lint lint-scripts tidy bin/race/queen

.PHONY: release-check
release-check: ## Run the checks that take too long for check, and list the failures (RELEASE_STEPS='diff mutants')
	@failed=; for step in $(RELEASE_STEPS); do echo "== make $$step"; \
		$(MAKE) --no-print-directory $$step || failed="$$failed $$step"; done; \
	[ -z "$$failed" ] || { echo "Failed:$$failed" >&2; exit 1; }

.PHONY: fmt-check
fmt-check: $(GOBIN)/golangci-lint ## Check formatting without changing files
	$(GOBIN)/golangci-lint fmt --diff

.PHONY: vet
vet: builds ## Run go vet, which lint includes, and the builds target
	$(GO) vet ./...

.PHONY: builds
builds: ## Compile for macOS, the tests without build tags and the nested modules; test the report; check that the mutants apply
	GOOS=darwin $(GO) build ./...
	$(GO) list -export -test ./... >/dev/null
	@set -e; for mod in $$(git ls-files --cached --others --exclude-standard '*/go.mod'); do \
		echo "$(GO) vet -C $${mod%/*} ./..."; $(GO) vet -C $${mod%/*} ./...; done
	$(GO) test -C compat/report -vet=off .

.PHONY: lint
lint: $(GOBIN)/golangci-lint ## Run golangci-lint, which includes go vet, with all build tags
	$(GOBIN)/golangci-lint run
	cd compat/report && $(GOBIN)/golangci-lint run

.PHONY: lint-scripts
lint-scripts: ## Lint the shell, Python and JavaScript files
	.ci/lint-scripts

# Installs the pinned version unless it is already installed.
.PHONY: $(GOBIN)/golangci-lint
$(GOBIN)/golangci-lint:
	@$@ version 2>/dev/null | grep -qF '$(GOLANGCI_LINT_VERSION:v%=%) ' || \
	$(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_LINT_VERSION)

.PHONY: upgrade-test
upgrade-test: bin/test/queen ## Test the upgrade from each release, built from git history
	@.ci/need postgresql kcat
	$(TEST_BINARY) $(GO) test -count=1 -vet=off -timeout 20m -tags upgrade ./compat/upgrade

.PHONY: test-console
test-console: ## Test the web console in Chromium (SCREENSHOTS=DIR saves every page)
	@.ci/need postgresql chromium
	SCREENSHOTS='$(abspath $(SCREENSHOTS))' $(GO) test -count=1 -vet=off -tags browser -run '^TestBrowser' ./queen/console

.PHONY: test-s3
test-s3: bin/test/queen ## Test S3 storage against a local SeaweedFS (ARGS='-run none -bench .' measures it)
	@.ci/need postgresql seaweedfs
	PATH="$$PATH:$(CURDIR)/bin/seaweedfs/bin" $(TEST_BINARY) $(GO) test -count=1 -vet=off -timeout 20m -tags s3 ./store/objects/s3 $(ARGS)

.PHONY: tidy
tidy: ## Check that go.mod and go.sum are tidy
	$(GO) mod tidy -diff
	$(GO) mod tidy -C compat/report -diff

.PHONY: fuzz
fuzz: ## Run each fuzz target (FUZZTIME=30s)
	@set -e; for target in $$(grep -rEo --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed 's/func //' | sort); do \
		echo "$$target"; $(GO) test -vet=off -run '^$$' -fuzz "^$${target#*:}$$" -fuzztime $(FUZZTIME) $${target%/*}; done

.PHONY: golden
golden: readme ## Regenerate golden files and reference tables; review with git diff
	$(GO) test $$(grep -rl --include='*_test.go' --exclude-dir=compat 'Bool("update"' . | xargs -n1 dirname | sort -u) -update

.PHONY: readme
readme: ## Regenerate only the Kafka and metric tables in docs
	@.ci/need postgresql jq curl
	$(GO) test -run '^TestManualLists' ./kafkawire ./compat/manual -update

##@ Compatibility

.PHONY: compat
compat: ## Run the Kafka compatibility suite against Queen or another broker (SEEDS=host:port)
	@.ci/need postgresql kcat jq curl openssl
	COMPAT_SEEDS=$(SEEDS) $(GO) test -count=1 -run '^TestSuite$$' ./compat

.PHONY: compat-kafka
compat-kafka: ## Run that suite against Apache Kafka, and Kafka's console tools against Queen
	@.ci/need postgresql java maven
	$(GO) test -count=1 -timeout 20m -tags java ./compat/kafkanode

.PHONY: migrate-test
migrate-test: bin/test/queen ## Move topics, groups, Streams and Flink from Apache Kafka with queen mirror (ARGS='-run Flink')
	@.ci/need postgresql kcat jdk maven
	$(TEST_BINARY) $(GO) test -count=1 -timeout 60m -tags java ./compat/migrate $(ARGS)

.PHONY: diff
diff: ## Compare the responses of Queen and Apache Kafka field by field
	@.ci/need postgresql java maven
	$(GO) test -count=1 -timeout 20m -tags java -run '^TestAnswersAreThoseOfApacheKafka$$' ./compat/diff

.PHONY: clients
clients: ## Test third-party Kafka clients against Queen (CLIENTS='sarama kafkajs')
	@.ci/need postgresql kcat jdk maven node npm venv
	$(GO) run ./compat/clients/run $(CLIENTS)

.PHONY: clients-kafka
clients-kafka: ## Run the same client tests against Apache Kafka
	@.ci/need kcat jdk maven node npm venv
	$(GO) run ./compat/clients/run -kafka $(CLIENTS)

.PHONY: kgo
kgo: bin/test/queen ## Run franz-go's tests against Queen; compat/expect/kgo.txt lists known failures
	@.ci/need postgresql
	$(TEST_BINARY) $(GO) test -count=1 -vet=off -v -timeout 40m -tags kgo -run '^TestFranzGoPassesItsOwnTests$$' ./compat/franzgo

.PHONY: sdk
sdk: ## Test the Queen MQ Python SDK against the HTTP API
	@.ci/need postgresql venv
	$(GO) run ./compat/clients/run queen-python
	$(GO) test -count=1 -tags sdk -run BearerToken ./compat/clients

.PHONY: schema-registry
schema-registry: ## Test decoding with Confluent's Python serializers and Apicurio Registry
	@.ci/need postgresql java maven venv
	$(GO) test -count=1 -tags registry -run '^TestConfluentSerializers' ./compat/clients

.PHONY: postgres-majors
postgres-majors: ## Run the tests on each supported PostgreSQL version (MAJORS='14 18' PKG=./store ARGS='-run Name')
	@.ci/need pgbouncer kcat jq curl
	$(GO) run ./compat/pgmajors/run -majors '$(MAJORS)' -- -p 1 -timeout 60m -tags long $(ARGS) $(MAJORS_PKG)

.PHONY: kafka
kafka: ## Start a local Apache Kafka node
	@.ci/need java maven
	@$(GO) build -o bin/kafkanode ./compat/kafkanode/run
	@exec bin/kafkanode

##@ Fault tests

.PHONY: faults
faults: bin/test/queen bin/race/queen ## Run all features with each fault once, on two storage modes, one with the race detector
	@.ci/need postgresql
	$(TEST_BINARY) $(GO) test -count=1 -vet=off -timeout 20m -run '$(FAULT_TEST)' ./compat/chaos
	QUEEN_BINARY='$(CURDIR)/bin/race/queen' CHAOS_STORAGE=database $(GO) test -count=1 -vet=off -timeout 20m -run '$(FAULT_TEST)' ./compat/chaos

.PHONY: chaos-all chaos
chaos: chaos-all
chaos-all: ## Run all features at once under faults, for CHAOS_TIME per seed (CHAOS_TIME=10m CHAOS_SEED=1,2,3)
	@.ci/need postgresql
	CHAOS_TIME=$(CHAOS_TIME) CHAOS_SEED=$(CHAOS_SEED) $(GO) test -count=1 -v -timeout 24h -run '$(FAULT_TEST)' ./compat/chaos

# Debian installs haproxy outside a user's PATH.
CLUSTER_TOOLS := postgresql patroni pgbackrest haproxy etcd seaweedfs
CLUSTER_PATH  := PATH="$$PATH:/usr/sbin:$(CURDIR)/bin/etcd/bin:$(CURDIR)/bin/seaweedfs/bin"

.PHONY: cluster
cluster: build ## Start the reference cluster of docs/production.md on loopback
	@.ci/need $(CLUSTER_TOOLS)
	@ln -sf patroni/bin/patronictl bin/patronictl
	@$(GO) build -buildvcs=false -o bin/cluster ./compat/internal/cluster/run
	@$(CLUSTER_PATH) exec bin/cluster $(ARGS)

.PHONY: cluster-test
cluster-test: bin/test/queen ## Run all features on that cluster through an upgrade and failovers, and recover it to a point in time (CLUSTER_ROUNDS=1)
	@.ci/need $(CLUSTER_TOOLS) curl
	$(CLUSTER_PATH) $(TEST_BINARY) CLUSTER_ROUNDS=$(CLUSTER_ROUNDS) $(GO) test -count=1 -v -timeout 24h -tags cluster -run '^TestCluster' ./compat/chaos $(ARGS)

.PHONY: soak
soak: bin/test/queen ## Run all features across PostgreSQL's wraparound, and check that nothing keeps growing (SOAK_TIME=1h)
	@.ci/need postgresql seaweedfs
	PATH="$$PATH:$(CURDIR)/bin/seaweedfs/bin" SOAK_TIME=$(SOAK_TIME) $(TEST_BINARY) $(GO) test -count=1 -vet=off -v -timeout 0 -tags soak ./compat/soak

.PHONY: workers
workers: ## Check message order while HTTP workers and brokers fail (WORKERS_TIME=3m)
	@.ci/need postgresql
	WORKERS_TIME=$(WORKERS_TIME) $(GO) test -count=1 -v -timeout 1h -tags long -run '^TestWorkersFinishEveryMessageInOrder$$' ./compat/e2e

.PHONY: churn
churn: ## Test a consumer group while members and its coordinator fail (CHURN_TIME=3m CHURN_MEMBERS=50)
	@.ci/need postgresql
	CHURN_TIME=$(CHURN_TIME) CHURN_MEMBERS=$(CHURN_MEMBERS) $(GO) test -count=1 -v -timeout 1h -tags long -run '^TestCoordinatorsAreReplaced$$/^churn$$' ./compat/e2e

.PHONY: deploy-test
deploy-test: ## Check that no group rebalances while brokers restart and one is killed (DEPLOY_GROUPS=50)
	@.ci/need postgresql
	DEPLOY_GROUPS=$(DEPLOY_GROUPS) $(GO) test -tags deploy,long -count=1 -v -timeout 20m -run 'SurviveADeploy$$' ./compat/e2e

.PHONY: mutants
mutants: ## Inject known bugs one at a time and check that a test catches each
	@.ci/need postgresql pgbouncer
	$(GO) run ./compat/mutants $(ARGS)

##@ Performance

.PHONY: bench
bench: build ## Compare produce throughput with raw PostgreSQL inserts (ARGS='--rounds 3')
	@.ci/need postgresql
	bin/queen bench produce --serve --vs baseline $(ARGS)

.PHONY: bench-kafka
bench-kafka: build ## Compare Queen with Apache Kafka (ARGS='--rounds 10 --loads produce --sizes 1024')
	@.ci/need postgresql java maven
	@$(GO) build -o bin/kafkanode ./compat/kafkanode/run
	bin/kafkanode -as-shipped exec sh -c 'exec bin/queen bench kafka --serve --vs "$$COMPAT_SEEDS" --rounds 4 --duration 4s $(ARGS)'

.PHONY: bench-river
bench-river: build bin/report ## Compare single pushes, pops and commits with River and Kafka (AGAINST=COMMIT compares with that instead; ARGS='-rows workers')
	@.ci/need postgresql java maven
	@set -e; d=$$(mktemp -d); trap 'rm -rf $$d' EXIT; \
	if [ -n '$(AGAINST)' ]; then git archive '$(AGAINST)' | tar -x -C $$d; $(GO) build -C $$d -buildvcs=false -o queen.bin ./cmd/queen; fi; \
	bin/report -tables '^small$$' $(if $(AGAINST),-base $$d/queen.bin) $(ARGS)

.PHONY: bench-report
bench-report: build bin/report ## Measure all figures of docs/performance.md, and write its tables and chart (ARGS='-tables small')
	@.ci/need postgresql java maven kcat openssl
	bin/report -write $(ARGS)

.PHONY: nisshi
nisshi: ## Build nisshi, an optional peer of bench-report (needs cargo with Rust 1.96 or newer)
	cargo install nisshi --version 0.8.1 --locked --no-default-features --features postgres --root bin/nisshi

.PHONY: bin/report
bin/report:
	@$(GO) build -C compat/report -buildvcs=false -o $(CURDIR)/$@ .

.PHONY: bench-singles
bench-singles: build ## Compare Queen with Apache Kafka on records written one at a time (RECORDS=60000)
	@.ci/need postgresql java maven kcat
	@$(GO) build -o bin/kafkanode ./compat/kafkanode/run
	bin/kafkanode -as-shipped exec cmd/queen/bench/singles.sh

.PHONY: bench-outbox
bench-outbox: ## Measure publishing from SQL (BENCH='throughput|latency|backlog|snapshot' OUTBOX_TIME=3s OUTBOX_ROWS=1000000 SNAPSHOT_TIME=5m)
	@.ci/need postgresql
	SNAPSHOT_TIME=$(SNAPSHOT_TIME) $(GO) test -count=1 -v -timeout 1h -tags outboxbench -run '^TestOutboxBench$$/($(BENCH))' ./compat/perf

.PHONY: bench-mirror
bench-mirror: bin/test/queen ## Compare queen mirror with MirrorMaker 2, and measure its memory; needs 16 GB of disk (BENCH='Rate|Memory')
	@.ci/need postgresql java maven
	$(TEST_BINARY) $(GO) test -count=1 -v -timeout 1h -tags java,cost -run '^TestMirror($(BENCH))' ./compat/migrate

.PHONY: bench-go
bench-go: ## Run the Go benchmarks once (PKG=./dedup BENCH=Append)
	$(GO) test -run '^$$' -bench '$(BENCH)' $(PKG)

.PHONY: bench-cmp
bench-cmp: ## Compare a package's Go benchmarks with another commit (PKG=./dedup BASE=main)
	@set -e; d=$$(mktemp -d); trap 'git worktree remove --force $$d/base; rm -rf $$d' EXIT; \
	git worktree add --quiet --detach $$d/base $(BASE); \
	$(GO) test -c -o $$d/new.test $(PKG); (cd $$d/base && $(GO) test -c -o $$d/old.test $(PKG)); \
	for i in $$(seq $(COUNT)); do for v in old new; do \
		(cd $(PKG) && $$d/$$v.test -test.run '^$$' -test.bench '$(BENCH)' -test.benchmem >>$$d/$$v.txt); done; done; \
	$(GO) run golang.org/x/perf/cmd/benchstat@$(BENCHSTAT_VERSION) $$d/old.txt $$d/new.txt

.PHONY: scale
scale: ## Measure the cost per message as partitions, connections and the log grow (SCALE='partitions:1,10000 log')
	@.ci/need postgresql
	SCALE='$(SCALE)' $(GO) test -count=1 -v -timeout 60m -tags cost -run '^TestCost$$' ./compat/perf

.PHONY: finished-partitions
finished-partitions: ## Measure a queue whose partitions are all empty; needs 3 GB of disk (FINISHED='100 1000000')
	@.ci/need postgresql
	FINISHED='$(FINISHED)' $(GO) test -count=1 -v -timeout 60m -tags cost -run '^TestFinishedPartitions$$' ./compat/perf

.PHONY: scale-kafka
scale-kafka: ## Test 10,000 topics, a topic with 10,000 partitions, and 1,000 idle consumers
	@.ci/need postgresql
	COMPAT_SCALE=1 $(GO) test -count=1 -v -timeout 30m -run '^TestScale$$' ./compat/perf

.PHONY: dedup-size
dedup-size: ## Test deduplication with 10 million IDs, 100,000 partitions and an overfull cache
	@.ci/need postgresql
	$(GO) test -count=1 -timeout 60m -tags size -v -run 'TenMillion|TwiceTheBudget|HundredThousand' ./compat/perf

.PHONY: worker-memory
worker-memory: ## Show that the Go worker's memory does not grow with the backlog (WORKER_BACKLOG=1000000)
	@.ci/need postgresql
	$(GO) test -count=1 -timeout 30m -tags size -v -run '^TestWorkerMemory' ./compat/perf

.PHONY: parked
parked: ## Measure the cost of idle long polls (PARKED=1000)
	@.ci/need postgresql
	PARKED=$(PARKED) $(GO) test -count=1 -v -timeout 1h -run '^TestParkedPollsHoldNothingOfTheDatabase$$' ./compat/perf

.PHONY: snapshot
snapshot: ## Measure push, pop and ack during a long-running PostgreSQL transaction (SNAPSHOT_TIME=5m)
	@.ci/need postgresql
	SNAPSHOT_TIME=$(SNAPSHOT_TIME) $(GO) test -count=1 -v -timeout 1h -tags cost -run '^TestAnOpenSnapshotDoesNotSlowPops$$' ./compat/perf
