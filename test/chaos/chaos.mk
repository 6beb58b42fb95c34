# Real clusters under faults; test/chaos/README.md describes them. Both targets need root.
SEED  ?= $(DAY)001
SEEDS ?= 50
# Clusters that run at once. Three with five members each can starve each other on two cores.
RIGS  ?= 2

.PHONY: chaos

sweep-chaos: test-deps ## two seeds of random faults, and the short scenes
	CHAOS_SEED=1 CHAOS_SEEDS=2 $(TIMED) $(SWEEP) -parallel 3

chaos: test-deps ## SEEDS seeds of random faults, starting at SEED, which follows from the date
	@echo 'chaos: $(SEEDS) seeds from SEED=$(SEED)'
	CHAOS_SEED=$(SEED) CHAOS_SEEDS=$(SEEDS) $(TEST) $(INTEGRATION) -parallel $(RIGS) -timeout 0 -v -run '^TestChaos$$' ./test/chaos
