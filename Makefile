# Writ's developer commands. .ci/run lists those that CI runs.
#
# Every target compiles with Go's default flags, like `go run`, so that all share
# one build cache. Another flag (-trimpath, CGO_ENABLED=0) recompiles the whole tree.

GO       ?= go
BIN      := $(CURDIR)/bin
PACKAGES ?= ./...
export GOFLAGS := -buildvcs=false $(GOFLAGS)

.PHONY: build
build: ## Build bin/writ.
	$(GO) build -o $(BIN)/writ ./cmd/writ

.PHONY: up
up: ## Run the guestbook until Ctrl-C.
	$(GO) run ./cmd/writ up examples/guestbook

.PHONY: test
test: kubectl ## Run the tests.
	WRIT_KUBECTL="$$(cat $(BIN)/kubectl.path)" $(GO) test -timeout 30m $(PACKAGES)

.PHONY: apidiff
apidiff: ## Check that the exported Go API of the last release still exists.
	cd .ci/tools && $(GO) run ./apicheck ../.. ../released-api.gz

.PHONY: operator
operator: build ## Run an operator made with controller-runtime against a server.
	cd cluster/apiserver/testdata/operator && WRIT=$(BIN)/writ $(GO) test -timeout 5m ./...

SHOP_IMAGES := cmd/writ/testdata/shop/images
$(BIN)/shop/docker-registry: $(shell find $(SHOP_IMAGES) -type f)
	$(SHOP_IMAGES)/build.sh $(BIN)/shop

.PHONY: shop
shop: kubectl $(BIN)/shop/docker-registry ## Test examples/shop as root and rootless (needs root, Debian and uidmap).
	WRIT_SHOP=$(BIN)/shop WRIT_KUBECTL="$$(cat $(BIN)/kubectl.path)" $(GO) test -count=1 -timeout 20m -run TestShop ./cmd/writ

.PHONY: race
race: kubectl ## Run the tests of the concurrent packages under the race detector (needs gcc).
	WRIT_KUBECTL="$$(cat $(BIN)/kubectl.path)" $(GO) test -race -timeout 15m ./cluster/... ./nodeagent/... ./apply/...

.PHONY: lint
lint: ## gofmt, go vet and staticcheck.
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); echo "gofmt: the files above are not formatted"; exit 1; }
	$(GO) vet $(PACKAGES)
	cd .ci/tools && $(GO) vet ./... && $(GO) tool staticcheck ./...
	$(GO) tool -modfile=.ci/tools/go.mod staticcheck $(PACKAGES)

.PHONY: cross
cross: ## Prove that the client side builds where no pods can run.
	GOOS=darwin GOARCH=arm64 $(GO) build -o /dev/null ./cmd/writ
	GOOS=windows GOARCH=amd64 $(GO) build -o /dev/null ./cmd/writ

# The tests run the real kubectl: the one on PATH when it is 1.32 or newer,
# else one built from its module.
.PHONY: kubectl
kubectl: ## Find or build kubectl for the tests.
	@mkdir -p $(BIN)
	@.ci/kubectl/find.sh > $(BIN)/kubectl.path || { echo "building kubectl" >&2; \
	  (cd .ci/kubectl && $(GO) build -o $(BIN)/kubectl .) && echo $(BIN)/kubectl > $(BIN)/kubectl.path; }

# The current Kubernetes, from source: kube-apiserver alone takes 20 minutes of CPU time.
KUBE := $(BIN)/kube
VERSIONED := -X k8s.io/component-base/version.gitVersion=v1.37.2 -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=37
$(KUBE)/etcd:
	cd .ci/kube/etcd && $(GO) build -o $@ go.etcd.io/etcd/server/v3
$(KUBE)/kube-apiserver:
	cd .ci/kube/apiserver && $(GO) build -ldflags "$(VERSIONED)" -o $@ k8s.io/kubernetes/cmd/kube-apiserver

.PHONY: kube
kube: kubectl $(KUBE)/etcd $(KUBE)/kube-apiserver ## Test --target kube against a real kube-apiserver and etcd, built when missing.
	WRIT_KUBE=$(KUBE) WRIT_KUBECTL="$$(cat $(BIN)/kubectl.path)" $(GO) test -count=1 -run TestKube ./cmd/writ

PREBUILT := $(BIN)/kube-prebuilt
$(PREBUILT)/bin/kube-apiserver:
	micromamba create -y -q -p $(PREBUILT) -c conda-forge 'kubernetes-server=1.34' etcd

.PHONY: kube-prebuilt
kube-prebuilt: $(PREBUILT)/bin/kube-apiserver ## The same against conda-forge's binaries (needs micromamba).
	@$(MAKE) kube KUBE=$(PREBUILT)/bin

.PHONY: bench
bench: ## Measure: benchmarks of the packages, then the whole path.
	$(GO) test -run '^$$' -bench . -benchmem -timeout 30m ./cluster/... ./nodeagent/... ./render/... ./lang/... ./apply/... ./cmd/writ/internal/...
	.ci/bench.sh
	.ci/bench-render.sh

.PHONY: bench-api
bench-api: kubectl $(KUBE)/etcd $(KUBE)/kube-apiserver ## Measure the API beside kube-apiserver and etcd, built when missing.
	PEERS=$(KUBE) .ci/bench-api.sh

.PHONY: clean
clean: ## Remove what the other targets built.
	rm -rf $(BIN)

.PHONY: help
help: ## List the targets.
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16
