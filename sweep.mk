# The sweep: the tests of the integration tier that the gate leaves out, and those that do not
# repeat exactly. Each part must take at most 25 minutes on two cores. test/stages.txt selects the tests.
SWEEP_PARTS := 1 2 3 4 5 6 7 8
PART        ?= $(SWEEP_PARTS)

sweep.1 := planted sweep-schedules sweep-models sweep-mutants sweep-chaos sweep-undelete
sweep.2 := sweep-shuffled sweep-race sweep-dist sweep-conformance sweep-store sweep-site
sweep.3 := sweep-deadlines sweep-fleet
sweep.4 := sweep-clusters-1
sweep.5 := sweep-clusters-2
sweep.6 := sweep-clusters-3 sweep-account
sweep.7 := sweep-moments
sweep.8 := sweep-round-trips

stages-of = $(foreach p,$(1),$(or $(sweep.$(p)),$(error PART=$(p): want a number from 1 to 8)))

.PHONY: sweep sweep-deps $(call stages-of,$(SWEEP_PARTS))

sweep: ## one PART of the tests that CI leaves out, or all eight
	$(if $(call stages-of,$(PART)),,$(error PART is empty: want a number from 1 to 8))
	$(SUMMARY) $(MAKE) $(IN_TURN) sweep-deps $(call stages-of,$(PART))

# A stage, and no prerequisite, so that the others still run if an installation fails.
sweep-deps:
	$(MAKE) --no-print-directory test-deps

SWEEP = $(STAGE_TESTS) -shuffle=on

planted: ## eleven faults in the agent, each of which a test of the gate must catch
	$(TIMED) $(STAGE_TESTS) -v

sweep-schedules:
	$(TIMED) $(SWEEP)

# Larger samples than in `make test`.
sweep-models:
	GOGC=400 $(TIMED) $(TEST) $(INTEGRATION) -timeout 30m -run '^Test(Sim|Alive|Subsets|Enumerate)$$' ./test/sim ./internal/plan

sweep-mutants:
	GOGC=400 $(TIMED) $(TEST) $(INTEGRATION) -timeout 30m -run '^TestMutants$$' ./internal/plan -mutants .

sweep-shuffled:
	$(TIMED) $(MAKE) $(IN_TURN) $(GO_ONLY) TESTFLAGS='-shuffle=on $(TESTFLAGS)'

# The packages with the most goroutines, the slowest first.
CONCURRENT := $(addprefix ./internal/,backup/ship backup/replay agent/... backup/mirror backup/chain control etcd/deaf etcd/gate \
	etcd/meter etcd/progress ledger peers/... proxy store sys/background)

sweep-race: test-deps
	CGO_ENABLED=1 GOGC=400 test/timed.sh compile-race $(COMPILE) -race $(CONCURRENT)
	CGO_ENABLED=1 $(TIMED) $(RUN) $(GO_TEST_FLAGS) -race -shuffle=on -p 4 $(CONCURRENT)

# `make test-store` on real servers. Its runs mostly wait.
sweep-store: test-deps
	$(TIMED) $(SWEEP) -parallel 4

# The build is strict: a broken link or anchor fails it.
sweep-site: test-deps
	$(TIMED) $(MAKE) --no-print-directory site

sweep-account sweep-fleet sweep-undelete sweep-round-trips: test-deps
	$(TIMED) $(SWEEP) -p 1 -parallel 2

sweep-deadlines sweep-moments: test-deps
	$(IN_MEMORY) $(SWEEP) -parallel 3

sweep-clusters-1 sweep-clusters-2 sweep-clusters-3: test-deps
	GOGC=200 $(IN_MEMORY) $(SWEEP) -parallel 3
