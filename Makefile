# `make build` and `make test` need only Go. CONTRIBUTING.md describes the test targets.
GO      ?= go
BIN     := bin/quorate
TOOLS   := $(CURDIR)/.tools

# The version is the release's number on its tag and without git. Elsewhere the commit follows it.
RELEASE := $(shell sed -n 's/^const thisRelease = "\(.*\)"/\1/p' internal/cli/version.go)
COMMIT  := $(shell git describe --tags --match 'v$(RELEASE)' --exact-match --dirty 2>/dev/null | grep -qx 'v$(RELEASE)' || \
	git describe --always --exclude '*' --abbrev=12 --dirty=.dirty 2>/dev/null)
VERSION ?= $(RELEASE)$(if $(COMMIT),+g$(COMMIT))

# One setting for all targets, so that they share the build cache. Only -race needs cgo, and only
# `make dist` passes -trimpath. The tag drops what only Google's Direct Connectivity needs.
BUILD_TAG := disable_grpc_modules
export CGO_ENABLED := 0
# The linker drops DWARF anyway. The generated AWS clients are the largest part of a first build, and
# only `make dist` optimizes them.
QUICK := -gcflags=all=-dwarf=false '-gcflags=github.com/aws/aws-sdk-go-v2/service/...=-dwarf=false -N -l'
export GOFLAGS := $(QUICK) $(filter-out -tags=%,$(subst $(QUICK),,$(shell $(GO) env GOFLAGS))) -tags=$(BUILD_TAG)
# Go's compiler is faster with a larger heap. The limit is for each of its processes.
ROOMY := GOGC=$${GOGC:-400} GOMEMLIMIT=$${GOMEMLIMIT:-2GiB}

# A -tags flag replaces the one in GOFLAGS, so these repeat the tag.
INTEGRATION := -tags $(BUILD_TAG),integration
ALL_TAGS    := $(INTEGRATION),long

.PHONY: build version dev compile test test-deps gate-deps test-integration test-integration-1 test-integration-2
.PHONY: lint lint-format lint-vet lint-staticcheck lint-workflows lint-arch lint-vulnerabilities vulnerabilities sim agents bench bench-recovery clean

build: ## one static binary, etcd built in
	@$(ROOMY) packaging/compile.sh '$(GO)' ./internal/cli
	$(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o $(BIN) ./cmd/quorate

version: ## the version that a build would get
	@echo $(VERSION)

dev: build ## a 3-member cluster on this machine; Ctrl-C stops it, the data stays
	$(BIN) dev

# Property tests use a fixed seed, except in the long targets. `make lint` runs vet.
export RAPID_SEED ?= 1
TEST := $(GO) test -count=1 -shuffle=on -vet=off $(TESTFLAGS)

# RUN is `go test`, but tries a failed real-process test again. STAGE_TESTS runs the tests
# that test/stages.txt gives to the target. The timeout only detects a hang.
RUN           := env GO='$(GO)' $(GO) run ./test/suite/run
GO_TEST_FLAGS := -vet=off -timeout 60m $(TESTFLAGS)
STAGE_TESTS    = $(RUN) $@ $(INTEGRATION) -count=1 $(GO_TEST_FLAGS)

# Prefixes for a recipe's command. The first prints its time; the second also puts its
# temporary directories in memory.
TIMED     = test/timed.sh $@
IN_MEMORY = $(TIMED) test/tmpfs.sh

# Fills the build cache, and links nothing.
COMPILE := $(GO) list -test -deps -export -f '{{/* no output */}}'

compile:
	$(COMPILE) ./...
	$(COMPILE) $(INTEGRATION) ./...

SUBMAKE := --no-print-directory -o test-deps -o gate-deps
# One stage at a time, so that no cluster is starved, and each stage also after a failure.
IN_TURN := $(SUBMAKE) -j1 -k
SUMMARY := test/summary.sh

# The stages of the gate. The two halves share nothing, so that two machines can run one each.
GO_ONLY := test-unit test-models test-binary
GATE_1  := test-slow test-pack
GATE_2  := test-agents test-services test-deadlines test-clusters test-fleet test-hosts-short test-chart test-round-trips
.PHONY: $(GO_ONLY) $(GATE_1) $(GATE_2)

# These need only Go too, but would add a minute to `make test`. test-slow runs them.
SLOW          := ^Test(RestoreRefuses|Scripts|SnapshotForms|Examples|HelpAllHasEveryFlag|SimDisks|NewImages)$$
SLOW_PACKAGES := ./test/e2e ./internal/cli ./test/sim

test: ## unit, property and CLI tests, and the core scenarios on real clusters
	$(SUMMARY) $(MAKE) $(IN_TURN) $(GO_ONLY)

# None of these builds a program, so Go's cache knows when a package can be skipped.
test-unit:
	GOGC=200 $(TIMED) $(RUN) $(GO_TEST_FLAGS) -p 4 -skip '$(SLOW)' ./cmd/... ./internal/...

# The packages below test/, but for some. test/conformance is a module of its own.
tests-except = $(patsubst %/.,./%/...,$(filter-out $(patsubst %,test/%/.,$(1) conformance),$(wildcard test/*/.)))

test-models:
	GOGC=400 $(TIMED) $(RUN) -count=1 $(GO_TEST_FLAGS) -skip '$(SLOW)' $(call tests-except,e2e setup)

test-binary:
	GOGC=200 $(TIMED) $(RUN) -count=1 $(GO_TEST_FLAGS) -parallel 3 -skip '$(SLOW)' ./test/e2e/...

test-deps: ## install what the integration tests run; needs root on Debian
	$(TIMED) $(GO) run $(INTEGRATION) ./test/setup

gate-deps: ## only what the gate needs of that
	$(TIMED) $(GO) run $(INTEGRATION) ./test/setup -gate

test-integration: gate-deps ## the rest of the gate's tests, with moto, BIND, systemd, Kubernetes and the last release
	$(SUMMARY) $(MAKE) $(IN_TURN) $(GATE_1) $(GATE_2)

test-integration-1 test-integration-2: test-integration-%: gate-deps
	$(SUMMARY) $(MAKE) $(IN_TURN) $(GATE_$*)

test-slow:
	GOGC=200 $(TIMED) $(RUN) -count=1 $(GO_TEST_FLAGS) -parallel 2 -run '$(SLOW)' $(SLOW_PACKAGES)

test-agents:
	GOGC=400 $(TIMED) $(STAGE_TESTS)

test-services: gate-deps
	$(TIMED) $(STAGE_TESTS) -p 4

test-deadlines: gate-deps
	$(IN_MEMORY) $(STAGE_TESTS) -parallel 3

test-clusters: gate-deps
	GOGC=200 $(IN_MEMORY) $(STAGE_TESTS) -parallel 3

test-fleet test-round-trips: gate-deps
	$(TIMED) $(STAGE_TESTS)

sim: ## 100,000 simulated schedules
	$(GO) test ./test/sim -run TestSim -timeout 60m -v -sim.schedules=100000

SCHEDULES ?= 600

agents: ## SCHEDULES random schedules on whole agents, starting at SEED, which follows from the date
	@echo '$@: $(SCHEDULES) schedules from SEED=$(SEED)'
	$(TIMED) $(GO) test $(INTEGRATION) -count=1 -timeout 0 -v -run '^TestSchedules$$' ./test/agents -agents.seed=$(SEED) -agents.schedules=$(SCHEDULES)

# Each benchmark logs what it measured; those of backups and recovery add rows to
# the table that comes last. QUORATE_BENCH_MIB (1024), QUORATE_BENCH_FULL_MIB (1024),
# QUORATE_BENCH_RATE (1000 puts a second), QUORATE_BENCH_ROLLS (5), QUORATE_BENCH_KEYS (a million),
# QUORATE_BENCH_VALUE (64 bytes) and QUORATE_BENCH_PAIRS set the sizes.
BENCHES := $(GO) test $(ALL_TAGS) -p 1 -run '^$$' -benchtime 1x -timeout 0
TABLE   := $(CURDIR)/.tools/bench.tsv
PRINT   := awk -F'\t' 'BEGIN { print "| what | quorate | theirs | ratio | wanted |"; print "|---|---|---|---|---|" } \
	{ print "| " $$1 " | " $$2 " | " $$3 " | " $$4 " | " $$5 " |" }' $(TABLE)

bench: test-deps ## ratios against raw etcd, in one run; an instance refresh; then the table of backups and recovery
	@mkdir -p .tools && : > $(TABLE)
	QUORATE_BENCH_TABLE=$(TABLE) $(BENCHES) ./test/e2e ./test/fleet ./internal/backup ./internal/backup/replay -bench .; s=$$?; $(PRINT); exit $$s

bench-recovery: test-deps ## the table of backups and recovery alone
	@mkdir -p .tools && : > $(TABLE)
	QUORATE_BENCH_TABLE=$(TABLE) $(BENCHES) ./test/e2e ./internal/backup ./internal/backup/replay -bench 'Recovery|TotalLoss|Survivor|ManyKeys|LossWindow|BySize|Restore|Replay'; s=$$?; $(PRINT); exit $$s

# staticcheck, govulncheck and actionlint are built from their modules into .tools.
lint: lint-format lint-vet lint-staticcheck lint-workflows lint-arch lint-vulnerabilities ## with -k, each check also runs after a failure

lint-format:
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

lint-vet:
	$(GO) vet $(ALL_TAGS) ./...

lint-staticcheck: $(TOOLS)/staticcheck
	$(TOOLS)/staticcheck $(ALL_TAGS) ./...

lint-workflows: $(TOOLS)/actionlint
	$(TOOLS)/actionlint

lint-arch:
	$(GO) test -count=1 -vet=off ./test/arch

lint-vulnerabilities: $(TOOLS)/govulncheck
	@.ci/govulncheck $(TOOLS)/govulncheck

vulnerabilities: $(TOOLS)/govulncheck ## for a release: govulncheck, and fail if its database is unreachable
	QUORATE_RELEASE=1 .ci/govulncheck $(TOOLS)/govulncheck

$(TOOLS)/staticcheck:
	GOBIN=$(TOOLS) $(GO) install honnef.co/go/tools/cmd/staticcheck@v0.8.2

$(TOOLS)/actionlint:
	GOBIN=$(TOOLS) $(GO) install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

$(TOOLS)/govulncheck:
	GOBIN=$(TOOLS) $(GO) install golang.org/x/vuln/cmd/govulncheck@v1.11.0

clean:
	rm -rf bin .tools

include store.mk aws.mk site.mk
include sweep.mk dist.mk test/conformance/conformance.mk long.mk test/chaos/chaos.mk
