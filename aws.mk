# The test of a real AWS account; see test/realaws/README.md. No other target may depend on it.
PATIENCE ?= 45m

.PHONY: test-aws

# The test runs on this machine, whatever GOOS and GOARCH say.
# The opt-in counts only on the command line, so that a forgotten variable in a shell starts nothing.
ifeq ($(origin REAL_AWS) $(REAL_AWS),command line yes)
test-aws: override export GOOS :=
test-aws: override export GOARCH :=
test-aws: build ## with REAL_AWS=yes: deploy, break, update and delete a stack in your AWS account
	$(GO) build -o $(TOOLS)/realaws ./test/realaws
	@exec $(TOOLS)/realaws -real-aws yes -quorate '$(abspath $(BIN))' -version '$(VERSION)' -patience '$(PATIENCE)' -- $(DEPLOY_FLAGS)
else
test-aws:
	@echo 'This test creates a stack in your AWS account for about an hour, which costs less than $$1.' >&2
	@echo 'Nothing was contacted. To see the account and the region, and then be asked, run: make test-aws REAL_AWS=yes' >&2
	@exit 2
endif
