# etcd's and Kubernetes' own tests; test/conformance/README.md describes them. They need root.
CONFORMANCE := conformance-robustness conformance-e2e conformance-storage
# A module of its own keeps the suites out of quorate's go.mod.
IN_MODULE   := $(GO) test -C test/conformance $(INTEGRATION) -count=1 -vet=off -v -timeout 90m $(TESTFLAGS)

.PHONY: conformance $(CONFORMANCE) conformance-lint

conformance: test-deps ## every outside suite, also after a failure
	$(MAKE) $(SUBMAKE) -j1 -k $(CONFORMANCE)

conformance-robustness: test-deps
	$(TIMED) $(IN_MODULE) -parallel 1 ./robustness

conformance-e2e conformance-storage: conformance-%: test-deps
	$(TIMED) $(IN_MODULE) -parallel 2 ./$*

sweep-conformance: test-deps ## one robustness history, and five changes to it that must fail
	$(TIMED) $(IN_MODULE) -skip '^TestHistories$$' ./robustness

conformance-lint: $(TOOLS)/staticcheck
	cd test/conformance && $(GO) vet $(INTEGRATION) ./... && $(TOOLS)/staticcheck $(INTEGRATION) ./...

lint: conformance-lint
