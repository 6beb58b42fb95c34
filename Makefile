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

.PHONY: build version dev compile test test-slow test-deps test-integration test-services test-models test-agents compile-race test-concurrency
.PHONY: test-integration-1 test-integration-2 test-fleet test-deadlines test-regions test-clusters test-share record lint vulnerabilities sim agents bench bench-recovery clean

build: ## one static binary, etcd built in
	@$(ROOMY) packaging/compile.sh '$(GO)' ./internal/cli
	$(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o $(BIN) ./cmd/quorate

version: ## the version that a build would get
	@echo $(VERSION)

dev: build ## a 3-member cluster on this machine; Ctrl-C stops it, the data stays
	$(BIN) dev

# Property tests use a fixed seed, except in the long targets. `make lint` runs vet.
export RAPID_SEED ?= 1
GOTEST   ?= $(GO) test
TEST     := $(GOTEST) -count=1 -shuffle=on -vet=off $(TESTFLAGS)

# Prefixes for a recipe's command. The first prints its time; the second also puts its
# temporary directories in memory.
TIMED     = test/timed.sh $@
IN_MEMORY = $(TIMED) test/tmpfs.sh

# Fills the build cache, and links nothing.
COMPILE := $(GO) list -test -deps -export -f '{{/* no output */}}'

compile:
	$(COMPILE) ./...
	$(COMPILE) $(INTEGRATION) ./...

# These need only Go too, but would add a minute to `make test`. test-slow runs them.
SLOW          := ^Test(RestoreRefuses|Scripts|SnapshotForms|Examples|HelpAllHasEveryFlag|SimDisks|NewImages)$$
SLOW_PACKAGES := ./test/e2e ./internal/cli ./test/sim

test: ## unit, property and CLI tests, and the core scenarios on real clusters
	GOGC=200 $(TIMED) $(TEST) -p 6 -timeout 15m -skip '$(SLOW)' ./test/... ./cmd/... ./internal/...

test-slow:
	GOGC=200 $(TIMED) $(TEST) -parallel 2 -timeout 15m -run '$(SLOW)' $(SLOW_PACKAGES)

test-deps: ## install what the integration tests run; needs root on Debian
	$(TIMED) $(GO) run $(INTEGRATION) ./test/setup

SUBMAKE := --no-print-directory -o test-deps

test-integration: test-deps ## the other real-process tests, with moto, BIND, sshd and older releases
	$(MAKE) $(SUBMAKE) -j1 test-integration-1 test-integration-2

# The two parts share nothing, so that two machines can run one each.
#
# The models run at low priority, beside test-fleet and then test-services. Those two take turns:
# a fleet's agents poll for as long as its test lasts, so a slower run also costs more CPU.
test-integration-1: test-deps
	$(MAKE) $(SUBMAKE) -j2 -O test-models test-fleet test-agents test-services
	$(MAKE) $(SUBMAKE) -j2 -O test-hosts-short test-slow

test-integration-2: test-deps
	$(MAKE) $(SUBMAKE) compile-race
	$(MAKE) $(SUBMAKE) -j2 -O test-concurrency test-dist
	$(MAKE) $(SUBMAKE) test-chart
	$(MAKE) $(SUBMAKE) test-deadlines
	$(MAKE) $(SUBMAKE) test-regions
	$(MAKE) $(SUBMAKE) test-clusters
	$(MAKE) $(SUBMAKE) test-chaos
	$(MAKE) $(SUBMAKE) test-conformance
	$(MAKE) $(SUBMAKE) test-share

test-fleet: test-deps
	$(TIMED) test/integration.sh '$(TEST) $(INTEGRATION) -timeout 30m' ./test/fleet

test-services: test-deps
	$(TIMED) test/integration.sh '$(TEST) $(INTEGRATION) -p 4 -timeout 30m -skip ^TestMutants$$' ./internal

# Larger samples than in `make test`, and some of the planner's mutants.
test-models:
	GOGC=400 $(TIMED) nice $(TEST) $(INTEGRATION) -timeout 30m -run '^Test(Sim|Alive|Subsets|Enumerate|Mutants)$$' ./test/sim ./internal/plan

# The scenes that `make test` leaves out, and some random schedules.
test-agents:
	$(TIMED) nice test/integration.sh '$(TEST) $(INTEGRATION) -timeout 30m' ./test/agents

# The packages with the most goroutines, the slowest first.
CONCURRENT := $(addprefix ./internal/,backup/ship backup/replay agent/... backup/mirror backup/chain control etcd/deaf etcd/gate \
	etcd/meter etcd/progress ledger peers/... proxy store sys/background)

compile-race:
	CGO_ENABLED=1 GOGC=400 $(TIMED) $(COMPILE) -race $(CONCURRENT)

test-concurrency:
	CGO_ENABLED=1 $(TIMED) $(TEST) -race -p 4 -timeout 20m $(CONCURRENT)

# These tests need the agents to meet their own deadlines, such as the limit for holding
# requests during a leadership transfer. They run apart from the other cluster tests.
UNLOADED := ^Test(NoRequestFails|Proxy|JoinerDies|FrozenClient)

test-deadlines: test-deps
	ONLY='$(UNLOADED)' $(IN_MEMORY) test/integration.sh '$(TEST) $(INTEGRATION) -parallel 3 -timeout 20m' ./test/e2e

# In these tests the test process carries the packets between regions, so it must not be starved.
REGIONS := ^Test(Takeover|BothStoresDown|RegionOfTheStoreLost|LeaderPlacement|WANFaults)

test-regions: test-deps
	ONLY='$(REGIONS)' $(IN_MEMORY) test/integration.sh '$(TEST) $(INTEGRATION) -parallel 3 -timeout 30m' ./test/e2e

test-clusters: test-deps
	GOGC=200 $(IN_MEMORY) test/integration.sh '$(TEST) $(INTEGRATION) -parallel 6 -timeout 45m -skip $(UNLOADED)|$(REGIONS)' ./test/e2e

test-share: test-deps ## some of the tests in test/long-only.txt; SHARE chooses others, or all
	APART='$(UNLOADED)|$(REGIONS)' $(IN_MEMORY) test/share.sh '$(TEST) $(INTEGRATION) -p 1 -parallel 3 -timeout 90m'

# The flags, fields, codes and metrics of a release; see RELEASING.md.
record: ## add the current names to the lists of released ones
	QUORATE_RECORD=1 $(GO) test -count=1 -run TestReleased ./internal/...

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

# staticcheck, govulncheck, actionlint and gotestsum are built from their modules into .tools.
lint: $(TOOLS)/staticcheck $(TOOLS)/govulncheck $(TOOLS)/actionlint ## gofmt, vet, staticcheck, workflows, architecture, known vulnerabilities
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi
	$(GO) vet $(ALL_TAGS) ./...
	$(TOOLS)/staticcheck $(ALL_TAGS) ./...
	$(TOOLS)/actionlint
	$(GO) test ./test/arch
	@.ci/govulncheck $(TOOLS)/govulncheck

vulnerabilities: $(TOOLS)/govulncheck ## for a release: govulncheck, and fail if its database is unreachable
	QUORATE_RELEASE=1 .ci/govulncheck $(TOOLS)/govulncheck

$(TOOLS)/gotestsum:
	GOBIN=$(TOOLS) $(GO) install gotest.tools/gotestsum@v1.13.0

$(TOOLS)/staticcheck:
	GOBIN=$(TOOLS) $(GO) install honnef.co/go/tools/cmd/staticcheck@v0.7.0

$(TOOLS)/actionlint:
	GOBIN=$(TOOLS) $(GO) install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

$(TOOLS)/govulncheck:
	GOBIN=$(TOOLS) $(GO) install golang.org/x/vuln/cmd/govulncheck@v1.1.4

clean:
	rm -rf bin .tools

include dist.mk test/conformance/conformance.mk long.mk test/chaos/chaos.mk
