# Real clusters under faults; test/chaos/README.md describes them. Both targets need root.
SEED  ?= 1
SEEDS ?= 50
# Clusters that run at once. More than three starve each other on two cores.
RIGS  ?= 3

.PHONY: test-chaos chaos

test-chaos: test-deps ## the fencing scenes and two seeds of random faults
	CHAOS_SEED=1 CHAOS_SEEDS=2 $(TEST) $(INTEGRATION) -parallel 4 -timeout 15m ./test/chaos

chaos: test-deps ## SEEDS seeds of random faults, starting at SEED
	CHAOS_SEED=$(SEED) CHAOS_SEEDS=$(SEEDS) $(TEST) $(INTEGRATION) -parallel $(RIGS) -timeout 0 -v -run '^TestChaos$$' ./test/chaos
