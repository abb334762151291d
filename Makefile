# Build targets and the longer test suites; see docs/internals/development.md.

COMMIT  := $(shell git describe --always --dirty --abbrev=12 --exclude='*' 2>/dev/null || echo unknown)
LDFLAGS := -X github.com/holdfast-ipfs/holdfast/internal/version.stamp=$(COMMIT)

SEED ?= 1
N    ?= 100
T    ?= 30s
D    ?= 30m

PREFIX ?= /usr/local
IMAGE  ?= holdfast

# For "make dist". CGO=1 links with this machine's C library, and so shares the build cache of other builds.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/arm64 windows/amd64
VERSION   ?=
CGO       ?= 0

.PHONY: tags build dist packages image install compose test slow race e2e deployment busy compat bacalhau release-check sim combined combined-processes same-forms isolated fuzz bench cover lint references

build: ## both binaries in bin/, stamped with the commit
	go build -ldflags '$(LDFLAGS)' -o bin/ ./cluster-service ./cluster-ctl

dist: ## reproducible archives, Debian packages and checksums for PLATFORMS, in dist/
	go run ./tools/dist -platforms '$(PLATFORMS)' -version '$(VERSION)' -cgo=$(CGO)

packages: ## build, install and run this machine's archive and Debian package, and "go install"
	PACKAGES_CGO=$(CGO) go test -tags e2e -count 1 -timeout 30m -v ./test/packages

image: ## the container image, from the Dockerfile
	DOCKER_BUILDKIT=1 docker build --build-arg COMMIT=$(COMMIT) -t $(IMAGE) .

# "sudo make install" after "make build" compiles nothing: sudo's PATH rarely has Go.
bin/cluster-service: go.mod go.sum $(shell find . -name '*.go' ! -name '*_test.go')
	$(MAKE) build

install: bin/cluster-service ## programs, manual pages, completion and the systemd unit, below PREFIX (and DESTDIR)
	install -D -t $(DESTDIR)$(PREFIX)/bin bin/cluster-service bin/cluster-ctl
	install -d $(addprefix $(DESTDIR)$(PREFIX)/,share/man/man1 share/man/man8 share/bash-completion/completions share/zsh/site-functions share/fish/vendor_completions.d)
	find docs deploy -type f ! -path 'deploy/debian/*' -exec install -D -m 0644 {} $(DESTDIR)$(PREFIX)/share/doc/holdfast/{} \;
	bin/cluster-ctl man > $(DESTDIR)$(PREFIX)/share/man/man1/cluster-ctl.1
	bin/cluster-service man > $(DESTDIR)$(PREFIX)/share/man/man8/cluster-service.8
	for program in cluster-ctl cluster-service; do \
		bin/$$program completion bash > $(DESTDIR)$(PREFIX)/share/bash-completion/completions/$$program && \
		bin/$$program completion zsh > $(DESTDIR)$(PREFIX)/share/zsh/site-functions/_$$program && \
		bin/$$program completion fish > $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/$$program.fish || exit 1; \
	done
	sed 's,/usr/local/bin,$(PREFIX)/bin,' deploy/systemd/holdfast.service | install -D -m 0644 /dev/stdin $(DESTDIR)$(PREFIX)/lib/systemd/system/holdfast.service
	install -D -m 0644 deploy/systemd/holdfast.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/holdfast.conf
	install -D -m 0644 deploy/systemd/holdfast.tmpfiles $(DESTDIR)$(PREFIX)/lib/tmpfiles.d/holdfast.conf

compose: ## the docker-compose deployment on this machine's engine
	go test -tags e2e -count 1 -timeout 45m -v ./test/compose

test:
	go test ./...

slow: ## also the tests that take seconds each
	SLOW=1 go test -timeout 20m ./...

# Kubo writes package variables when it starts, so the race detector would report nodes that run side by side.
EMBEDDED_SIMULATIONS := ^Test(Combined|SameInEveryForm|Isolated|Plans|ExpectedFailures|ScaleLostDisk|Embedded.*)$$

race: ## the same with the race detector; packages without tests are not built
	SLOW=1 go test -race -timeout 40m $$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | grep -v '/testing/sim$$')
	SLOW=1 go test -race -timeout 90m -skip '$(EMBEDDED_SIMULATIONS)' ./internal/testing/sim

e2e: build ## real processes, one package at a time: they share ports and cores
	go test -tags e2e -count 1 -p 1 -parallel 5 -timeout 60m -v ./test/...

deployment: build ## public peers at SITES behind nginx, in network namespaces, until Ctrl-C; needs root
	BY_HAND=1 E2E_BIN=$(CURDIR)/bin go test -tags e2e -count 1 -timeout 0 -v -run '^TestDeploymentByHand$$' ./test/e2e

compat: ## the Go clients of IPFS Cluster and of Kubo against three peers; they are separate modules
	cd test/compat/clusterclient && go test -count 1 -timeout 15m .
	cd test/compat/kuboclient && go test -count 1 -timeout 15m .

bacalhau: build ## a job of a real Bacalhau, in a network namespace; BACALHAU names a prebuilt program
	cd test/compat/bacalhau && go test -count 1 -timeout 60m -v .

release-check: ## the names, manual and rolling upgrade of the last release, and the data of all, against this tree
	RELEASE=$$(.ci/build-release) && export RELEASE && \
		go test -tags e2e -count 1 ./test/release && \
		FULL_SIZE=1 go test -tags e2e -count 1 -timeout 20m -run '^TestManualOfTheLastRelease$$' ./test/docs && \
		go test -tags e2e -count 1 -timeout 20m -parallel 5 -run '^Test(Recorded|RollingUpgrade|Rollback)' ./test/e2e

busy: ## three real peers and all cores at full load for D; reports how often the leader changed
	BUSY=$(D) go test -tags e2e -count 1 -timeout 0 -v -run '^TestBusyPeers$$' ./test/e2e

sim: ## all scripted scenarios of the simulation, with seed SEED
	SLOW=1 SIM_SEED=$(SEED) go test -count 1 -timeout 60m -skip '^Test(Combined|SameInEveryForm|Isolated)$$' ./internal/testing/sim

combined: ## the combined test on N simulated clusters, beginning with seed SEED
	SIM_SEED=$(SEED) SIM_RUNS=$(N) go test -count 1 -timeout 0 -v -run '^TestCombined$$' ./internal/testing/sim

combined-processes: ## the same on real processes behind nginx, for D; needs root
	SIM_SEED=$(SEED) COMBINED=$(D) go test -tags e2e -count 1 -timeout 0 -v -run '^TestCombined$$' ./test/e2e

same-forms: ## on N seeds, users get the same results with copies, shards or a code
	SIM_SEED=$(SEED) SIM_RUNS=$(N) go test -count 1 -timeout 0 -v -run '^TestSameInEveryForm$$' ./internal/testing/sim

isolated: ## on N seeds, a namespace gets no worse results beside another
	SIM_SEED=$(SEED) SIM_RUNS=$(N) go test -count 1 -timeout 0 -v -run '^TestIsolated$$' ./internal/testing/sim

fuzz: ## each fuzzer for T
	@grep -rlE '^func Fuzz' --include='*_test.go' . | xargs -n 1 dirname | sort -u | while read -r dir; do \
		for name in $$(grep -hoE '^func Fuzz[A-Za-z0-9_]*' "$$dir"/*_test.go | sed 's/func //'); do \
			echo "$$dir $$name"; go test -run '^$$' -fuzz "^$$name$$" -fuzztime $(T) "$$dir" || exit 1; \
		done; \
	done

bench:
	go test -run '^$$' -bench . -benchmem ./...

cover:
	SLOW=1 go test -coverpkg ./... -coverprofile coverage.out ./...
	go tool cover -html coverage.out -o coverage.html
	go tool cover -func coverage.out | tail -n 1

lint: ## go vet, staticcheck and the project's own rules
	.ci/lint
	go test -count 1 ./internal/testing/lint

tags: ## tag the releases, unless they are tagged
	for release in v0.1.0:bd7d4ba v0.2.0:69fcfb8 v0.3.0:143d6d8e v0.4.0:86abade4 v0.5.0:31f59c8c v0.6.0:14f33755; do tag=$${release%:*}; \
		git show-ref -q --tags $$tag || git tag -a -m "Holdfast $$tag" $$tag $${release#*:} || exit; done

references: ## regenerate the reference pages from the code
	UPDATE_REFERENCES=1 go test -count 1 -run '^TestPage' ./cluster-ctl ./cluster-service ./config ./restapi/... ./rpc ./state ./internal/observe/telemetry ./internal/observe/alerts/catalog
