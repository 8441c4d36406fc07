# Parlor. The two commands for a newcomer are `make run` and `make test`.

GO          ?= go
BIN         := .bin
STATICCHECK := $(BIN)/staticcheck
NATS        := $(BIN)/nats-server
DURABLE     := $(BIN)/durable-streams-server
DURABLE_NODE := $(BIN)/node_modules/@durable-streams/server
JSTOOLS     := .ci/js/node_modules
PKGS        ?= ./...

# Without paths in what is compiled, all clones and all targets share Go's cache.
export GOFLAGS := $(sort $(shell $(GO) env GOFLAGS) -trimpath)

.PHONY: help run cluster build dist test test-all test-axes race lint proto fuzz faults simulate bench profile bench-peers clean

help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 14

run: build ## serve on 127.0.0.1:8080, data in ./parlor-data
	./parlor serve

CLUSTER := 127.0.0.1:7946,127.0.0.1:7956,127.0.0.1:7966

cluster: build ## run three nodes on 127.0.0.1:8080, 8180 and 8280, data in ./parlor-data; Ctrl-C stops them
	@mkdir -p parlor-data
	@trap : INT; trap 'kill $$nodes' TERM HUP; \
	for i in 1 2 3; do \
	  ./parlor serve --node n$$i --data parlor-data/n$$i --expect 3 --join $(CLUSTER) \
	    --cluster 127.0.0.1:79$$((i+3))6 --listen 127.0.0.1:8$$((i-1))80 --admin 127.0.0.1:8$$((i-1))81 \
	    $(SERVEFLAGS) & nodes="$$nodes $$!"; \
	done; \
	{ until ./parlor health --ready >/dev/null 2>&1; do kill -0 $$! 2>/dev/null || exit; sleep 1; done; \
	  printf '\nThree nodes are running: http://127.0.0.1:8080, :8180 and :8280. In another terminal:\n\n'; \
	  printf '  %-18s  %s\n' "kill -9 $$!" 'kills the third node' './parlor members' 'shows which nodes there are'; echo; } & \
	until wait; do :; done

build: ## compile ./parlor
	@echo "Compiling ./parlor. The first time this takes some minutes."
	@$(GO) build -o parlor ./cmd/parlor

PROFILE := cmd/parlor/release.pgo

dist: ## build a release into ./dist: archives and Debian packages; PLATFORMS=linux/amd64 for fewer
	@.ci/dist $(PLATFORMS)

# Most tests wait more than they compute, so more of them run at once than there are cores; too many
# would starve the gossip of their clusters. Results are never taken from Go's cache, which does not know
# the programs that tests build. With STRICT=1, a test fails if it is skipped because something is not installed.
TESTTIMEOUT ?= 30m
AT_ONCE     ?= $(if $(filter -race,$(TESTFLAGS)),-p 2 -parallel 3,-p 3 -parallel 4)
RUNTESTS     = $(GO) run ./cmd/internal/runtests $(if $(STRICT),-strict) -known .ci/known-failures -- \
               -count=1 -vet=off -timeout $(TESTTIMEOUT) $(AT_ONCE) $(TESTFLAGS)
ONLY_IN_ALL := /examples/|/browsertest$$|/durabletest$$|/release$$

test: ## run the tests that need only Go, in less than three minutes; PKGS=./actors for fewer
	@echo "Compiling and testing. Browsers, proxies, conformance suites, upgrades, examples and most tests with processes are left to make test-all."
	@$(RUNTESTS) -short $(if $(filter ./...,$(PKGS)),$$($(GO) list ./... | grep -vE '$(ONLY_IN_ALL)'),$(PKGS))

test-all: ## run all tests; says which are skipped, and why
	@$(RUNTESTS) $(PKGS)

# Along the axes, a test is repeated only where that can show something new. ANY_SIZE has the tests that
# ask package axes for the size of their cluster.
WITH_KILLS := OwnersAreKilled|OutliveCrashes
ANY_SIZE   := $$(awk -F'[ (]' '/^func / { name = $$2 } name ~ /^Test/ && /(axes\.|any)Nodes/ { print "^" name "$$" }' \
                actors/*_test.go cmd/parlor/e2e/*_test.go cmd/parlor/durabletest/*_test.go | paste -sd'|' -)

test-axes: ## run the HTTP tests over TLS and HTTP/2, and the cluster tests with more nodes than replicas
	TEST_CONNECTION=tls $(RUNTESTS) -skip '$(WITH_KILLS)' ./httpfront ./cmd/parlor/durabletest
	TEST_CONNECTION=http2 $(RUNTESTS) -skip '$(WITH_KILLS)' ./httpfront ./cmd/parlor/durabletest
	TEST_NODES=5 $(RUNTESTS) -p 2 -parallel 2 -run "$(ANY_SIZE)" ./actors ./cmd/parlor/e2e ./cmd/parlor/durabletest

race: ## run make test with the race detector
	@$(MAKE) --no-print-directory test TESTFLAGS="-race $(TESTFLAGS)"

lint: $(STATICCHECK) $(JSTOOLS) ## check the code with gofmt, go mod tidy, go vet, staticcheck, eslint and tsc, tests included
	@test -z "$$(gofmt -l .)" || { echo "gofmt:"; gofmt -l .; exit 1; }
	$(GO) mod tidy -diff
	$(GO) vet ./...
	$(STATICCHECK) ./...
	GOOS=darwin $(GO) vet ./...
	GOOS=windows $(GO) vet ./cmd/parlor
	cd .ci/protogen && $(GO) run . -check $(PROTO)
	$(JSTOOLS)/.bin/eslint --config .ci/js/eslint.config.js .
	$(JSTOOLS)/.bin/tsc --project .ci/js

$(JSTOOLS): .ci/js/package.json
	npm install --prefer-offline --no-audit --no-fund --no-package-lock --prefix .ci/js
	@touch $@

PROTO := ../../actors/internal/rpc/rpc.proto

proto: ## write the Go code of the messages between nodes, from rpc.proto
	cd .ci/protogen && $(GO) run . $(PROTO)

$(STATICCHECK):
	GOBIN=$(CURDIR)/$(BIN) $(GO) install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)

STATICCHECK_VERSION := v0.7.0

FAULTS ?= all

faults: build ## cause faults in real nodes and check the promises; FAULTS=ci or names, SEED=n
	$(GO) run ./cmd/faults -parlor ./parlor -faults $(FAULTS) $(if $(SEED),-seed $(SEED)) $(FAULTFLAGS)

SEEDS ?= 1000000

simulate: ## run the replication protocol through SEEDS schedules
	PARLOR_SEEDS=$(SEEDS) $(GO) test -run 'TestSimulator$$' -timeout 0 ./persistence/replication

FUZZTIME ?= 10s

fuzz: ## run every fuzz target for FUZZTIME
	@grep -rlE '^func Fuzz' --include='*_test.go' . | sort | while read file; do \
	  for f in $$(sed -nE 's/^func (Fuzz[[:alnum:]_]*)\(.*/\1/p' $$file); do \
	    echo "$$file $$f"; $(GO) test -vet=off -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$(dirname $$file) </dev/null || exit 1; \
	  done; done

bench: ## compare Parlor with the simplest possible server; writes .bench/bench.json and .bench/bench.txt
	@mkdir -p .bench
	$(GO) build -pgo=$(PROFILE) -o .bench/parlor ./cmd/parlor
	$(GO) run ./cmd/bench .bench/parlor --out .bench/bench.json $(BENCHFLAGS)

profile: build ## renew the profile that the compiler optimizes releases with, in about two minutes
	@rm -rf .bench/profiles; mkdir -p .bench/profiles
	$(GO) run ./cmd/bench ./parlor --scenarios cluster,publish,fanout,flood,durable --streams 1000 --profiles .bench/profiles
	$(GO) tool pprof -proto -output $(PROFILE) .bench/profiles/*.pprof

bench-peers: ## the same, and compare with Nchan (if it is installed), NATS, and servers of Durable Streams
	@$(MAKE) -s -k --no-print-directory $(NATS) $(DURABLE) $(DURABLE_NODE) || true
	@PATH="$(CURDIR)/$(BIN):$$PATH" $(MAKE) --no-print-directory bench BENCHFLAGS="--peers $(BENCHFLAGS)"

$(NATS):
	GOBIN=$(CURDIR)/$(BIN) $(GO) install github.com/nats-io/nats-server/v2@$(NATS_VERSION)

$(DURABLE):
	GOBIN=$(CURDIR)/$(BIN) $(GO) install github.com/durable-streams/durable-streams/packages/caddy-plugin/cmd/caddy@$(DURABLE_VERSION)
	mv $(BIN)/caddy $@

$(DURABLE_NODE):
	npm install --no-audit --no-fund --prefix $(BIN) @durable-streams/server@$(DURABLE_NODE_VERSION)

NATS_VERSION := v2.15.3
DURABLE_VERSION := v0.0.0-20260116005712-42bf4d3b3e45
DURABLE_NODE_VERSION := 0.3.7

clean: ## remove what was built and measured, not data
	rm -rf parlor dist $(BIN) .bench
