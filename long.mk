# The long tier: repetitions, load and exhaustive searches. Each target is meant to take under
# 30 minutes on two cores that it has to itself. RELEASING.md lists them.
ENUMERATE_PARTS := 16
CLUSTER_PARTS   := 6
SIM_PARTS       := 3
parts = $(addprefix $(1)-,$(shell seq $(2)))

# Seeds follow from the date, so that each night plays new ones. To repeat a night, set DAY as it printed.
DAY ?= $(shell echo $$(($$(date +%s) / 86400)))

LONG_SIM       := $(call parts,long-sim,$(SIM_PARTS))
LONG_ENUMERATE := $(call parts,long-enumerate,$(ENUMERATE_PARTS))
LONG_AGENTS    := $(call parts,long-agents,2)
LONG_SUBSETS   := $(call parts,long-subsets,4)
LONG_CLUSTERS  := $(call parts,long-clusters,$(CLUSTER_PARTS))
LONG_SCENARIOS := long-apps long-rolls long-external long-proxy long-bootstrap long-failover long-restores
LONG_TARGETS   := long-race-unit long-race-clusters long-unit long-services test-kubernetes test-hosts long-kubeadm long-loss long-fencing $(LONG_SCENARIOS) $(LONG_CLUSTERS) \
	$(CONFORMANCE) $(LONG_AGENTS) long-mutants long-sim-scenes $(LONG_SIM) $(LONG_SUBSETS) $(if $(QUORATE_RELEASE),$(LONG_ENUMERATE),long-enumerate-tenth)

.PHONY: long long-list long-deps test-race long-enumerate long-sim long-subsets long-clusters long-agents
.PHONY: $(sort $(LONG_TARGETS) $(LONG_ENUMERATE) long-enumerate-tenth)

long: long-deps ## every long target in turn, also after a failure; takes hours. QUORATE_RELEASE=1 adds the whole enumeration
	$(MAKE) $(SUBMAKE) -o long-deps -j1 -k $(LONG_TARGETS)

long-list: ## the names of the long targets, one a line, for a scheduler
	@printf '%s\n' $(LONG_TARGETS)

long-deps: test-deps ## install kube-apiserver, Patroni and PostgreSQL; needs micromamba
	$(GO) run $(ALL_TAGS) ./test/setup/apps

long-enumerate: $(LONG_ENUMERATE)
long-sim: long-sim-scenes $(LONG_SIM)
long-subsets: $(LONG_SUBSETS)
long-clusters: $(LONG_CLUSTERS)

# One test at a time, on the disk, with random seeds. The timeout only detects a hang.
LONG = RAPID_SEED=0 $(TIMED) $(TEST) $(ALL_TAGS) -p 1 -parallel 1 -timeout 90m

RACE_SCENARIOS := Form|Replace|Roll|TotalLoss|MajorityLost|AgentKilled|Leave|SealedRecovery|TLS|DNS

test-race: long-race-unit long-race-clusters ## unit tests under -race, and the main scenarios on a binary built with it

long-race-unit: test-deps
	CGO_ENABLED=1 $(TIMED) $(TEST) -race -timeout 30m ./cmd/... ./internal/...

long-race-clusters: test-deps
	QUORATE_TEST_RACE=1 $(TIMED) $(TEST) $(INTEGRATION) -parallel 2 -timeout 60m -run '^Test($(RACE_SCENARIOS))$$' ./test/e2e

long-unit: test-deps
	$(LONG) -skip '^Test(Enumerate|Mutants)$$' ./cmd/... ./internal/...

# Every package that no other target runs.
long-services: test-deps
	$(LONG) $(call tests-except,e2e sim agents chaos kube kubeadm hosts planted)

long-mutants:
	GOGC=400 $(LONG) -run '^TestMutants$$' ./internal/plan

$(LONG_ENUMERATE): long-enumerate-%:
	GOGC=400 $(LONG) -run '^TestEnumerate$$' ./internal/plan -enumerate.part=$* -enumerate.parts=$(ENUMERATE_PARTS)

long-enumerate-tenth:
	@echo '$@: DAY=$(DAY)'
	GOGC=400 $(LONG) -run '^TestEnumerate$$' ./internal/plan -enumerate.tenth=$(DAY)

long-agents: $(LONG_AGENTS)

$(LONG_AGENTS): long-agents-%:
	$(MAKE) --no-print-directory agents SCHEDULES=300 SEED=$$(($(SEED) + ($* - 1) * 300))

long-sim-scenes:
	GOGC=400 $(LONG) -skip '^Test(Sim|Subsets)$$' ./test/sim

# Each day has 100,000 seeds, and each part 20,000 of them.
FIRST_SEED = $(shell echo $$(($(DAY) % 10000 * 100000 + ($* - 1) * 20000 + 1)))

$(LONG_SIM): long-sim-%:
	@echo '$@: DAY=$(DAY), seeds from $(FIRST_SEED)'
	GOGC=400 $(LONG) -run '^TestSim$$' ./test/sim -sim.from=$(FIRST_SEED) -sim.schedules=20000

$(LONG_SUBSETS): long-subsets-%:
	GOGC=400 $(LONG) -run '^TestSubsets$$' ./test/sim -subsets.part=$*

long-fencing: test-deps
	$(LONG) -skip '^TestChaos$$' ./test/chaos

long-kubeadm: test-deps
	$(LONG) ./test/kubeadm

long-loss: test-deps
	$(LONG) -run '^$$' -bench '^BenchmarkLossWindow$$' -benchtime 1x -count 5 ./test/e2e

# The cluster tests that take many minutes. Each pattern matches whole names, without "Test".
long-apps.tests      := Kubernetes(Undo)?|Patroni
long-rolls.tests     := NoRequestFails(UnderTLS|As.*)?
long-external.tests  := NoRequestFails(Of.*|InAnUpgrade)
long-proxy.tests     := Proxy.*
long-bootstrap.tests := FiveViews|FiveFiles
long-failover.tests  := Failover|AllKilled
long-restores.tests  := RestoresAreRealStates

long-apps: long-deps
$(LONG_SCENARIOS): test-deps
	$(LONG) -run '^Test($($@.tests))$$' ./test/e2e

# The other cluster tests are dealt out in alphabetical order, so a new test needs no entry here.
OTHER_CLUSTER_TESTS = grep -hoP '^func \K(Test|Fuzz)\w+' test/e2e/*_test.go | \
	grep -vxE -e TestMain $(foreach t,$(LONG_SCENARIOS),-e 'Test($($(t).tests))') | LC_ALL=C sort

$(LONG_CLUSTERS): long-clusters-%: test-deps
	$(LONG) -run '^($(shell $(OTHER_CLUSTER_TESTS) | awk '(NR - $*) % $(CLUSTER_PARTS) == 0' | paste -sd '|'))$$' ./test/e2e
