# `make dist` writes the release files to $(DIST); docs/start/install.md describes them.
# Each platform compiles all dependencies once, which takes minutes.
DIST       ?= dist
PLATFORMS  ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
# This -gcflags replaces those in GOFLAGS, so that every package is optimized.
DIST_FLAGS ?= -trimpath -gcflags=all=-dwarf=false
# The gzip level, from 0 (none) to 9.
DIST_GZIP  ?= 6

# The commit's time dates every packaged file, so that a build can be reproduced.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || date +%s)

HOST_PLATFORM = $(shell $(GO) env GOHOSTOS)/$(shell $(GO) env GOHOSTARCH)
STAGE         = $(DIST)/stage

.PHONY: dist dist-clean dist-tool dist-tool-lint test-kubernetes test-hosts

# The host's binary is always built, because it prints the shell completions and the manual pages.
# With -buildvcs, untracked files and the tags of a clone would change the binary.
dist: dist-tool ## archives, deb and rpm packages, container images, the Helm chart and checksums
	rm -rf '$(STAGE)'
	for p in $(sort $(HOST_PLATFORM) $(PLATFORMS)); do \
		GOOS=$${p%/*} GOARCH=$${p#*/} $(GO) build -buildvcs=false $(DIST_FLAGS) -ldflags '-s -w -X main.version=$(VERSION)' \
			-o '$(STAGE)'/$$p/quorate ./cmd/quorate || exit; \
	done
	for s in bash zsh fish; do '$(STAGE)/$(HOST_PLATFORM)/quorate' completion $$s > '$(STAGE)'/quorate.$$s || exit; done
	'$(STAGE)/$(HOST_PLATFORM)/quorate' __man '$(STAGE)/man' $(SOURCE_DATE_EPOCH)
	$(GO) run ./packaging/unit > '$(STAGE)/quorate.service'
	$(TOOLS)/pack -go '$(GO)' -stage '$(STAGE)' -out '$(DIST)' -version '$(VERSION)' -time $(SOURCE_DATE_EPOCH) -gzip $(DIST_GZIP) $(PLATFORMS)
	rm -rf '$(STAGE)'

# A module of its own keeps the packaging libraries out of quorate's go.mod.
dist-tool:
	$(GO) build -C packaging/pack -ldflags '-s -w' -o $(TOOLS)/pack .

test-pack:
	$(TIMED) $(GO) test -C packaging/pack -count=1 -vet=off ./...

dist-tool-lint:
	$(GO) vet -C packaging/pack .

test-chart: gate-deps ## one short scene on a real Kubernetes
	$(TIMED) $(STAGE_TESTS)

test-kubernetes: test-deps ## every scene on a real Kubernetes
	$(TIMED) $(TEST) -v $(ALL_TAGS) -parallel 2 -timeout 60m ./test/kube

# Without test-deps, these two install systemd-nspawn and build the hosts' root themselves.
test-hosts-short: dist-tool ## the deb on three hosts, the tutorial and a restore on a new machine, under real systemd
	$(TIMED) $(STAGE_TESTS)

test-hosts: dist-tool ## every scene under real systemd: the deb, ssh deploy, cloud-init, AWS user data and Compose
	$(TIMED) $(TEST) -v $(ALL_TAGS) -parallel 2 -timeout 60m ./test/hosts

sweep-dist: test-deps ## the archive, notices, manual pages, lintian, a second build, and a cluster from the unpacked image
	$(TIMED) $(SWEEP)

dist-clean:
	rm -rf dist

clean: dist-clean
lint: dist-tool-lint
test-deps: dist-tool
