# Writ's developer commands. .ci/run lists those that CI runs.
#
# All but race, dist and windows use the same flags, so that they share one build
# cache. Another flag (-trimpath, CGO_ENABLED=0) recompiles the whole tree.

GO       ?= go
BIN      := $(CURDIR)/bin
PACKAGES ?= ./...
SYSTEMTEST := ./cmd/writ/internal/systemtest

# Writ never loads kustomize's Go plugins. Their loader keeps the linker from dropping unused code.
TAGS := kustomize_disable_go_plugin_support
export GOFLAGS := -buildvcs=false -tags=$(TAGS) $(GOFLAGS)

# With fewer collections, compiling, linking and linting take less CPU time. Benchmarks keep the default.
ifeq ($(filter bench% up,$(MAKECMDGOALS)),)
export GOGC ?= 400
endif

.PHONY: build
build: ## Build bin/writ.
	$(GO) build -o $(BIN)/writ ./cmd/writ

.PHONY: up
up: ## Run the guestbook until Ctrl-C.
	$(GO) run ./cmd/writ up examples/guestbook

# Each test declares its suite, and finds the programs that it needs in WRIT_BIN: see
# internal/testenv. These variables work with the target of every suite:
#   PACKAGES=./apply    runs only the tests of some packages.
#   RUN=TestApply/gate  runs only the matching tests or scripts.
#   ON_RELEASE=1        runs the scripts with the binary of the last release.
#   TIMES=1             prints the slowest packages and tests, and the time spent building.
#   VERBOSE=1           prints the logs of passed tests too.
export WRIT_BIN := $(BIN)
RELEASE ?= 156237c7

# The longest packages start first, so that they do not end alone.
ORDERED_PACKAGES = $(if $(filter ./...,$(PACKAGES)),./cmd/writ $(SYSTEMTEST) ./cluster/apiserver ./nodeagent) $(PACKAGES)
TESTREPORT := $(filter-out %_test.go,$(wildcard .ci/tools/testreport/*.go))

# runSuites runs the suites $(1). Flags of 'go test' may follow it. 'make lint' vets.
# Go's cache of results does not know which binary the scripts run.
runSuites = @$(if $(ON_RELEASE),$(MAKE) -s $(BIN)/writ-$(RELEASE) && WRIT_BINARY=$(BIN)/writ-$(RELEASE)) WRIT_TEST_RUN="$$(date) $$$$" \
  $(GO) run $(TESTREPORT) -go '$(GO)' -suites $(1) -packages '$(ORDERED_PACKAGES)' -run '$(value RUN)' $(if $(TIMES),-times) $(if $(VERBOSE),-verbose) -- -vet=off $(if $(ON_RELEASE)$(WRIT_BINARY),-count=1)

# The tests are bound by CPU time. Four at once keep two cores busy while some wait for a server.
JOBS ?= $(shell n=$$(getconf _NPROCESSORS_ONLN); echo $$((n > 4 ? n : 4)))

# This compiles Go's library with the flags of nodeagent/image. Otherwise the first tests would each do so, all at once.
.PHONY: image-packages
image-packages:
	@CGO_ENABLED=0 GOOS=linux $(GO) build -trimpath -tags timetzdata net/http encoding/json html/template

# SUITES=quick,slow runs both suites with one build. RUN alone searches all suites without set-up.
ifdef RUN
SUITES ?= quick,slow,system
endif
SUITES ?= quick

# Building kubectl takes minutes, so the quick suite uses it only if it is there.
.PHONY: test
test: $(if $(CI)$(filter-out quick,$(SUITES)),kubectl,find-kubectl) $(if $(filter ./...,$(PACKAGES)),image-packages) ## Run the quick tests of every package, and one project with pods.
	$(call runSuites,$(SUITES)) -timeout 40m -p $(JOBS) -parallel $(JOBS)

.PHONY: slow
slow: kubectl image-packages ## Run the scripts with servers, the larger property tests, and the other tests that take seconds.
	$(call runSuites,slow) -timeout 40m -p $(JOBS) -parallel $(JOBS)

.PHONY: full
full: ## Run CI with all repeats and long tests, then the suites that it leaves out (needs what .ci/run does, and npm).
	WRIT_FULL=1 .ci/run --no-limit
	apt-get -qq install -y --no-install-recommends qemu-system-x86 btrfs-progs python3-django python3-mysqldb python3-psycopg2
	CI=true WRIT_FULL=1 $(MAKE) builders tools templates renovate classes s3 shop
	CI=true $(MAKE) applications databases health faults race test-install fuzz conformance vm
	env -u CI $(MAKE) restricted windows

.PHONY: restricted
restricted: ## Run the quick and slow suites as on a machine that forbids user namespaces.
	GOFLAGS='$(GOFLAGS) -count=1' .ci/restricted.sh $(MAKE) test SUITES=quick,slow

.PHONY: windows
windows: ## Run the client's tests under Wine (needs root, Debian and mmdebstrap).
	.ci/windows.sh $(filter-out ./...,$(PACKAGES))

$(BIN)/vm/disk.img: .ci/vm/disk.sh
	$< $(@D)

VM_SUITES ?= machine wireguard
.PHONY: vm
vm: build kubectl $(BIN)/vm/disk.img ## Test limits, firewalls, WireGuard, a reboot and a reset under systemd (needs root, Debian on amd64, mmdebstrap, BusyBox and qemu-system-x86).
	for suite in $(VM_SUITES); do .ci/vm/run.sh $(BIN)/vm $(BIN)/writ $(BIN)/kubectl $$suite || exit; done

# client-go's clientset takes minutes to compile, so the files that need it have a build tag.
.PHONY: clientset
clientset: kubectl ## Test with client-go's clientset, informers and elector, and check the generated schemas.
	$(call runSuites,clientset) -timeout 40m

.PHONY: system
system: kubectl released $(BIN)/tools/bin/helm ## Run the containerd, multi-node and kill tests (needs micromamba; containerd needs root).
	$(call runSuites,system) -timeout 40m -parallel 3

# bin/writ-COMMIT is the binary of a commit on a local branch. It is installed as the CI templates do it,
# but from this repository, so that their tests find it compiled.
MODULE := github.com/writ-dev/writ
$(BIN)/writ-%:
	mkdir -p $@.src && git archive $* go.mod go.sum | tar -x -C $@.src
	cd $@.src && $(GO) mod download && $(GO) mod graph >/dev/null
	GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0='url.file://$(CURDIR).insteadOf' GIT_CONFIG_VALUE_0=https://$(MODULE) GIT_ALLOW_PROTOCOL=file \
	  GONOPROXY=$(MODULE) GOPROXY=off GOSUMDB=off GOBIN=$@.src $(GO) install $(MODULE)/cmd/writ@$$(git rev-parse '$*^{commit}')
	mv $@.src/writ $@ && rm -r $@.src

IS_SHALLOW := $(filter true,$(shell git rev-parse --is-shallow-repository 2>/dev/null))
# RELEASED is the binary of the last release, or empty if this clone lacks the history.
RELEASED := $(if $(IS_SHALLOW),,$(if $(shell git cat-file -t $(RELEASE) 2>/dev/null),$(BIN)/writ-$(RELEASE)))

.PHONY: released
released: $(RELEASED) $(if $(RELEASED),,build)
	@[ -n "$(RELEASED)" ] || echo "Skipped: the upgrade from the last release. It needs the whole history: run 'git fetch --unshallow'."
	@mkdir -p $(BIN)/released && ln -sf $(or $(RELEASED),$(BIN)/writ) $(BIN)/released/writ

.PHONY: operator
operator: build ## Run an operator made with controller-runtime against a server.
	cd cluster/apiserver/testdata/operator && WRIT=$(BIN)/writ $(GO) test -vet=off -count=1 -timeout 5m ./...

SHOP_IMAGES := $(SYSTEMTEST)/testdata/shop/images
$(BIN)/shop/docker-registry: $(shell find $(SHOP_IMAGES) -type f)
	$(SHOP_IMAGES)/build.sh $(BIN)/shop

$(BIN)/docker: .ci/docker.sh
	$< $@

.PHONY: builders
builders: $(BIN)/docker $(BIN)/shop/docker-registry ## Build with Docker, rootless Podman and Buildah, and follow the tutorial as an ordinary user (needs root, Debian, cgroup v1, Podman, Buildah, uidmap, runc and BusyBox).
	$(call runSuites,builders) -count=1 -timeout 20m -parallel 3

.PHONY: bench-edit
bench-edit: $(BIN)/docker $(BIN)/shop/docker-registry ## Measure a save under writ up --watch beside Podman and Docker (needs what builders does).
	$(GO) test -timeout 20m -run '^$$' -bench '^BenchmarkEditWith' -benchtime 1x $(SYSTEMTEST)

CLASSES := $(BIN)/classes
WEED    := $(CLASSES)/bin/weed

$(BIN)/minio/bin/minio:
	micromamba create -y -q -p $(BIN)/minio -c conda-forge 'minio-server=2025.01.20'

.PHONY: s3
s3: $(WEED) $(BIN)/minio/bin/minio released ## Back up to SeaweedFS and to MinIO with Object Lock, and restore (needs Linux, micromamba and curl).
	$(call runSuites,s3) -count=1 -timeout 5m

.PHONY: shop
shop: kubectl $(BIN)/shop/docker-registry released $(WEED) ## Test examples/shop on one and on several machines (needs root, Debian, micromamba, uidmap, containerd and Alertmanager).
	$(call runSuites,shop) -count=1 -timeout 20m

# The versions follow the default images in stdlib/classes.
$(CLASSES)/bin/weed:
	micromamba create -y -q -p $(CLASSES) -c conda-forge 'rabbitmq-server=4.2' 'seaweedfs=4.18'

$(BIN)/postgres-%/bin/postgres:
	micromamba create -y -q -p $(BIN)/postgres-$* -c conda-forge 'postgresql=$*' pgvector

.PHONY: classes
classes: $(CLASSES)/bin/weed $(BIN)/postgres-17/bin/postgres $(BIN)/postgres-18/bin/postgres ## Restart, kill, rotate and restore the standard classes (needs Linux, micromamba, PostgreSQL, Redis, MariaDB with mariadb-backup, BusyBox, e2fsprogs, btrfs-progs, curl and Debian's python3-boto3, python3-django, python3-psycopg2 and python3-mysqldb).
	$(call runSuites,classes) -count=1 -timeout 15m -parallel 8

# The logs of these suites hold their figures.
faults soak conformance: VERBOSE := 1

.PHONY: faults
faults: ## Kill, pause and partition servers, cut their power (needs root), and check the histories.
	$(call runSuites,faults) -count=1 -timeout 15m

.PHONY: health
health: kubectl ## Cause the fault of every health check, and roll out thirty times without an alert (needs root, containerd and Alertmanager).
	$(call runSuites,health) -count=1 -timeout 30m -parallel 3

.PHONY: soak
soak: export WRIT_FAULTS := 1000
soak: ## Run the fault tests with 1,000 faults.
	$(call runSuites,faults) -count=1 -timeout 2h

RACE ?= ./cluster/store/... ./cluster/consensus/... ./cluster/registry ./cluster/apiserver ./cluster/controller ./cluster/controllers/... ./apply/gitsync ./nodeagent
.PHONY: race
race: kubectl ## Test the control plane, sync and the agent with the race detector (needs gcc).
	WRIT_SUITES=quick,slow,system,race $(GO) test -race -tags $(TAGS),clientset -vet=off -timeout 20m $(RACE)

FUZZTIME ?= 5s
.PHONY: fuzz
fuzz: ## Run every fuzz target for FUZZTIME; FUZZ=REGEXP selects by file or name.
	.ci/fuzz.sh '$(FUZZTIME)' '$(FUZZ)'

.PHONY: docs
docs: ## Regenerate the references of the manual.
	WRIT_UPDATE=1 $(GO) test -vet=off -count=1 -run IsCurrent ./cmd/writ/internal/cli ./render/internal/follow
	$(GO) run ./cmd/writ docs std --out docs/library.md

.PHONY: lint
lint: ## gofmt, go vet, go fix, staticcheck, and the versions of shared modules.
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); echo "gofmt: the files above are not formatted"; exit 1; }
	.ci/modules.sh
	$(GO) vet -tags $(TAGS),clientset $(PACKAGES)
	$(GO) fix -diff -tags $(TAGS),clientset $(PACKAGES)
	cd .ci/tools && $(GO) vet ./... && $(GO) tool staticcheck ./... && $(GO) test ./testreport
	$(GO) tool -modfile=.ci/tools/go.mod staticcheck -tags $(TAGS),clientset $(PACKAGES)

TOOLS := $(BIN)/tools/bin
$(TOOLS)/helm:
	micromamba create -y -q -p $(BIN)/tools -c conda-forge kubernetes-helm kustomize go-sops age actionlint cue

# Each platform is a full build of its own.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/arm64 windows/amd64
.PHONY: dist
dist: $(if $(IMAGE_TOOLS),,$(TOOLS)/helm) ## Build archives, the controller's image and checksums into bin/dist (needs micromamba, or IMAGE_TOOLS).
	IMAGE_TOOLS=$(or $(IMAGE_TOOLS),$(TOOLS)) .ci/dist.sh $(BIN)/dist $(PLATFORMS)

.PHONY: typecheck
typecheck: ## Check that writ and the client's tests compile for PLATFORMS, without building them.
	cd .ci/tools && $(GO) run ./typecheck ../.. ./cmd/writ $(PLATFORMS)
	cd .ci/tools && $(GO) run ./typecheck -tests ../.. "$$(cat ../client-packages.txt)" $(filter-out linux/%,$(PLATFORMS))

.PHONY: vuln
vuln: ## Check writ for known vulnerabilities (needs vuln.go.dev, or a database in VULNDB).
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(if $(VULNDB),-db $(VULNDB)) ./cmd/writ

.PHONY: test-install
test-install: PLATFORMS = linux/$(shell $(GO) env GOARCH)
test-install: dist ## Install from an archive and with go install, and run a new project.
	cd .ci/tools && $(GO) test ./notices
	.ci/test-install.sh $(BIN)/dist

PINNED = $(if $(RELEASED),$(BIN)/writ-$(shell sed -n 's/^ *WRIT_VERSION: //p' examples/review/github.yaml))

# Installing the package would start a registry, so it is only unpacked.
$(BIN)/docker-registry:
	mkdir -p $@.src && cd $@.src && apt-get -qq download docker-registry && dpkg-deb -x *.deb .
	mv $@.src/usr/bin/docker-registry $@ && rm -r $@.src

.PHONY: templates
templates: $(PINNED) $(TOOLS)/helm $(BIN)/docker-registry ## Run the CI templates, from a review to production (needs Debian, micromamba, jq and Buildah).
	$(call runSuites,templates) -count=1 -timeout $(if $(WRIT_FULL),2h,20m)

# Renovate fails on any other Node.js than 24.
$(BIN)/renovate-node/bin/node:
	micromamba create -y -q -p $(BIN)/renovate-node -c conda-forge 'nodejs=24'

$(BIN)/renovate/node_modules:
	npm install --silent --no-save --ignore-scripts --prefix $(@D) renovate@44.121.2

.PHONY: renovate
renovate: $(BIN)/renovate/node_modules $(BIN)/renovate-node/bin/node ## Check examples/renovate with Renovate's validator and extraction (needs npm and micromamba).
	$(call runSuites,renovate) -count=1 -timeout 10m

# The tests run the real kubectl: the one on PATH when it is 1.32 or newer,
# else one built from its module.
.PHONY: find-kubectl kubectl
find-kubectl:
	@mkdir -p $(BIN)
	@if found=$$(.ci/kubectl/find.sh) && ! [ "$$found" -ef $(BIN)/kubectl ]; then ln -sf "$$found" $(BIN)/kubectl; fi
kubectl: find-kubectl ## Find or build kubectl for the tests.
	@[ -x $(BIN)/kubectl ] || { echo "building kubectl" >&2; rm -f $(BIN)/kubectl; \
	  cd .ci/kubectl && $(GO) build -ldflags "$(call setVersion,38,0)" -o $(BIN)/kubectl .; }

# setVersion gives the linker flags that make a Kubernetes program report the version 1.$(1).$(2).
setVersion = $(addprefix -X k8s.io/component-base/version.,gitVersion=v1.$(1).$(2) gitMajor=1 gitMinor=$(1))

# Kubernetes from source: kube-apiserver alone takes 20 minutes of CPU time.
KUBE := $(BIN)/kube
$(KUBE)/etcd:
	cd .ci/kube/etcd && $(GO) build -o $@ go.etcd.io/etcd/server/v3
$(KUBE)/kube-%:
	cd .ci/kube/apiserver && $(GO) build -ldflags "$(call setVersion,37,3)" -o $@ k8s.io/kubernetes/cmd/kube-$*

# CloudNativePG's source, for its CRDs.
CNPG_MODULE := github.com/cloudnative-pg/cloudnative-pg@v1.31.0
CNPG = $$(cd / && $(GO) mod download $(CNPG_MODULE) && $(GO) list -m -f '{{.Dir}}' $(CNPG_MODULE))

.PHONY: cloudnative-pg
cloudnative-pg:
	@mkdir -p $(BIN)/cloudnative-pg && install -m 644 "$(CNPG)/config/crd/bases/postgresql.cnpg.io_clusters.yaml" $(BIN)/cloudnative-pg

# useControlPlane gives the tests the etcd and Kubernetes programs of the directory $(1).
useControlPlane = @ln -sfn $(abspath $(1)) $(BIN)/control-plane
# SHORT=1 leaves out the scripts that the slow suite runs on Writ's server, unless WRIT_FULL is set.
KUBE_FLAGS = -count=1 -timeout $(if $(WRIT_FULL),2h,40m $(if $(SHORT),-short))

.PHONY: kube
kube: kubectl cloudnative-pg $(addprefix $(KUBE)/,etcd kube-apiserver kube-controller-manager kube-scheduler) ## Test against a Kubernetes control plane built from source.
	$(call useControlPlane,$(KUBE))
	$(call runSuites,kube) $(KUBE_FLAGS)

PREBUILT := $(BIN)/kube-prebuilt
$(PREBUILT)/bin/kube-apiserver:
	micromamba create -y -q -p $(PREBUILT) -c conda-forge 'kubernetes-server=1.34' etcd

.PHONY: control-plane
control-plane: $(PREBUILT)/bin/kube-apiserver
	$(call useControlPlane,$(PREBUILT)/bin)

.PHONY: kube-prebuilt
kube-prebuilt: kubectl cloudnative-pg control-plane ## The same against conda-forge's binaries (needs micromamba).
	$(call runSuites,kube) $(KUBE_FLAGS)

NODE := $(BIN)/kube-node
$(NODE)/bin/coredns:
	micromamba create -y -q -p $(NODE) -c conda-forge coredns
# micromamba refuses a directory that exists, so the other parts wait for it.
$(NODE)/bin/netpol: $(wildcard .ci/kube/netpol/*) | $(NODE)/bin/coredns
	cd .ci/kube/netpol && $(GO) build -o $@ . && touch $@
$(NODE)/busybox.tar: .ci/kube/busybox.sh | $(NODE)/bin/coredns
	$< $@
$(NODE)/traefik/bin/traefik: | $(NODE)/bin/coredns
	micromamba create -y -q -p $(NODE)/traefik -c conda-forge 'traefik=3.7.1'
GATEWAY_MODULE := sigs.k8s.io/gateway-api@v1.5.1
$(NODE)/gateway-api: | $(NODE)/bin/coredns
	cd / && $(GO) mod download $(GATEWAY_MODULE) && install -D -m 644 -t $@ "$$($(GO) list -m -f '{{.Dir}}' $(GATEWAY_MODULE))"/config/crd/standard/*.yaml
# The test replaces this image's /usr/bin/writ with the binary under test.
$(NODE)/sync.tar: .ci/image.sh | $(NODE)/bin/coredns $(TOOLS)/helm
	IMAGE_TOOLS=$(TOOLS) $< /bin/false writ:base $@
# The operator takes five minutes to build, so only 'make full' runs it.
$(NODE)/cloudnative-pg/manager: | $(NODE)/bin/coredns
	CGO_ENABLED=0 GOBIN=$(@D) $(GO) install $(subst @,/cmd/manager@,$(CNPG_MODULE))
	install -m 644 "$(CNPG)/releases/cnpg-$(lastword $(subst @v, ,$(CNPG_MODULE))).yaml" $(@D)/operator.yaml
# The test builds the shop's API without a network.
.PHONY: shop-modules
shop-modules:
	@$(GO) list -deps ./examples/shop/api >/dev/null

kube-node applications databases: shop-modules control-plane $(BIN)/shop/docker-registry $(addprefix $(NODE)/,bin/netpol busybox.tar sync.tar)
kube-node applications: $(if $(WRIT_FULL),$(NODE)/cloudnative-pg/manager)

.PHONY: kube-node
kube-node: kubectl $(NODE)/traefik/bin/traefik $(NODE)/gateway-api ## Test with pods on a confined Kubernetes node (needs root, Debian, cgroup v1 and micromamba).
	$(call runSuites,kube-node) $(KUBE_FLAGS)

APPLICATION_IMAGES := $(SYSTEMTEST)/testdata/applications/images
$(BIN)/applications/miniflux.tar: $(shell find $(APPLICATION_IMAGES) -type f) $(CLASSES)/bin/weed
	$(APPLICATION_IMAGES)/build.sh $(BIN)/applications $(CLASSES)

.PHONY: applications
applications: kubectl released $(BIN)/applications/miniflux.tar ## Run examples/notes, Miniflux and WordPress, and rotate their logins (needs what kube-node does, Buildah and PostgreSQL).
	$(call runSuites,applications) $(KUBE_FLAGS)

DATABASE_IMAGES := $(SYSTEMTEST)/testdata/databases/images.sh
$(BIN)/databases/mariadb.tar: $(DATABASE_IMAGES) $(BIN)/postgres-17/bin/postgres $(BIN)/postgres-18/bin/postgres
	$< $(@D) $(BIN)/postgres-17 $(BIN)/postgres-18

.PHONY: databases
databases: kubectl $(BIN)/databases/mariadb.tar ## Dump and load PostgreSQL and MySQL on both targets (needs what kube-node does, and MariaDB).
	$(call runSuites,databases) $(KUBE_FLAGS)

.PHONY: bench-dump
bench-dump: $(BIN)/databases/mariadb.tar ## Measure a dump of 1 GB beside pg_dump in the pod (needs root, Debian and micromamba).
	$(GO) test -timeout 20m -run '^$$' -bench '^BenchmarkDump$$' -benchtime 1x $(SYSTEMTEST)

# Without optimization, upstream's packages compile in half the time.
CONFORMANCE := $(BIN)/conformance
UPSTREAM    := cd .ci/kube/conformance && $(GO)
UNOPTIMIZED := -gcflags='k8s.io/kubernetes/...=-N -l' -ldflags=-s
$(CONFORMANCE)/e2e.test: .ci/kube/conformance/go.mod
	$(UPSTREAM) build $(UNOPTIMIZED) -o $(CONFORMANCE)/ tool
	$(UPSTREAM) test -c -vet=off $(UNOPTIMIZED) -o $@ k8s.io/kubernetes/test/e2e && touch $@
$(CONFORMANCE)/agnhost.tar: $(SYSTEMTEST)/testdata/conformance/images.sh $(CONFORMANCE)/e2e.test
	$< $(CONFORMANCE) "$$($(UPSTREAM) list -m -f '{{.Dir}}' k8s.io/kubernetes)"

.PHONY: conformance
conformance: export WRIT_FOCUS := $(value FOCUS)
conformance: kubectl $(CONFORMANCE)/agnhost.tar $(BIN)/shop/docker-registry ## Run Kubernetes' Conformance suite, or its tests that match FOCUS (needs root, Debian and containerd).
	$(call runSuites,conformance) -count=1 -timeout 60m -parallel 3

$(TOOLS)/netpolicy: .ci/netpol/go.mod | $(TOOLS)/helm
	cd .ci/netpol && $(GO) build -o $(TOOLS)/ tool

$(TOOLS)/fluxbuild: $(wildcard .ci/flux/*) | $(TOOLS)/helm
	cd .ci/flux && $(GO) build -o $@ . && touch $@

$(TOOLS)/nvim: | $(TOOLS)/helm
	micromamba create -y -q -p $(BIN)/nvim -c conda-forge nvim && ln -sf $(BIN)/nvim/bin/nvim $@

# VS Code's client for testing debug adapters.
$(TOOLS)/node_modules: | $(TOOLS)/helm
	npm install --silent --no-save --prefix $(TOOLS) @vscode/debugadapter-testsupport@1.68.0

$(TOOLS)/jb: | $(TOOLS)/helm
	GOBIN=$(TOOLS) $(GO) install github.com/jsonnet-bundler/jsonnet-bundler/cmd/jb@v0.6.0

.PHONY: tools
tools: kubectl $(addprefix $(TOOLS)/,netpolicy fluxbuild jb nvim node_modules) control-plane ## Test with helm, kustomize, sops, cue, jb, actionlint, Flux's builder, a NetworkPolicy analyser, Prometheus, Neovim and a DAP client (needs micromamba, npm and Debian's prometheus).
	$(call runSuites,tools) -count=1 -timeout 20m

.PHONY: bench-build
bench-build: ## Measure a cold build and 'make test' of HEAD beside those of the last release.
	.ci/bench-build.sh $(RELEASE) HEAD

.PHONY: bench-check
bench-check: $(TOOLS)/helm ## Measure writ check beside kustomize and kubeconform, and the check of one change (needs micromamba).
	GOBIN=$(TOOLS) $(GO) install github.com/yannh/kubeconform/cmd/kubeconform@v0.8.0
	$(GO) test -timeout 30m -run '^$$' -bench 'CheckRepository|CheckChange' -benchtime 3x $(SYSTEMTEST)

.PHONY: bench-jsonnet
bench-jsonnet: ## Measure large Jsonnet programs beside go-jsonnet.
	GOBIN=$(TOOLS)/reference $(GO) install github.com/google/go-jsonnet/cmd/jsonnet@$$($(GO) list -m -f '{{.Version}}' github.com/google/go-jsonnet)
	mv $(TOOLS)/reference/jsonnet $(TOOLS)/go-jsonnet
	$(GO) test -timeout 30m -run '^$$' -bench LargeJsonnet -benchtime 7x $(SYSTEMTEST)

$(BIN)/public-cue/automata: SOURCE := https://github.com/uhthomas/automata a90ea18d616df57480191222d675127a3f6affc1
$(BIN)/public-cue/homelab: SOURCE := https://github.com/addreas/homelab de7258f3f706c0e755d61134ebd8ffb95230cdf4
$(BIN)/public-cue/%:
	rm -rf $@.part
	git init -q $@.part
	git -C $@.part fetch -q --depth 1 $(SOURCE)
	git -C $@.part checkout -q FETCH_HEAD
	mv $@.part $@

.PHONY: bench-cue
bench-cue: $(BIN)/public-cue/automata $(BIN)/public-cue/homelab ## Measure large CUE packages and two public projects beside cue export, and a bundle of CRDs.
	GOBIN=$(BIN)/cue $(GO) install cuelang.org/go/cmd/cue@$$($(GO) list -m -f '{{.Version}}' cuelang.org/go)
	$(GO) test -timeout 30m -run '^$$' -bench 'CUEPackage|CUETable|CUEPublic|CRDBundle' -benchtime 5x $(SYSTEMTEST)
	$(GO) test -timeout 30m -run '^$$' -bench BenchmarkPackage -benchtime 20x ./cmd/writ/internal/editor/lsp

.PHONY: bench-apply
bench-apply: kubectl control-plane ## Measure writ apply beside kubectl on Kubernetes.
	$(GO) test $(KUBE_FLAGS) $(SYSTEMTEST) -run '^$$' -bench KubeApply -benchtime 1x

.PHONY: bench-observer
bench-observer: kubectl control-plane ## Measure the observer for Kubernetes nodes.
	$(GO) test $(KUBE_FLAGS) $(SYSTEMTEST) -run '^$$' -bench Observer -benchtime 1x

.PHONY: bench
bench: ## Measure: benchmarks of the packages, then the whole path.
	$(GO) test -run '^$$' -bench . -benchmem -timeout 30m ./cluster/... ./nodeagent/... ./render/... ./lang/... ./apply/... $(filter-out %/systemtest,$(shell $(GO) list ./cmd/writ/internal/...))
	.ci/bench.sh
	.ci/bench-render.sh

# The peers are conda-forge's Kubernetes, with a current etcd instead of its old one.
PEERS ?= $(BIN)/kube-peers
$(BIN)/kube-peers: $(KUBE)/etcd $(PREBUILT)/bin/kube-apiserver
	mkdir -p $@ && ln -sf $(PREBUILT)/bin/kube-* $(KUBE)/etcd $@

.PHONY: bench-api
bench-api: kubectl $(PEERS) ## Measure the API beside kube-apiserver and etcd (needs micromamba, or PEERS).
	PEERS=$(PEERS) .ci/bench-api.sh

.PHONY: bench-servers
bench-servers: kubectl $(PEERS) ## Measure three servers beside kube-apiserver on three etcd members.
	PEERS=$(PEERS) .ci/bench-servers.sh

SCALE ?= Scale
.PHONY: bench-scale
bench-scale: $(PEERS) ## Measure large graphs, beside smaller ones and Kubernetes.
	$(call useControlPlane,$(PEERS))
	$(GO) test -timeout 60m -run '^$$' -bench '$(SCALE)' -benchtime 1x $(SYSTEMTEST)

.PHONY: bench-idle
bench-idle: build $(BIN)/writ-$(RELEASE) ## Measure an idle server beside that of RELEASE.
	.ci/bench-idle.sh $(BIN)/writ-$(RELEASE) $(BIN)/writ

.PHONY: bench-nodes
bench-nodes: kubectl $(WEED) ## Measure containerd and the pod network (needs root, micromamba and containerd).
	$(GO) test -p 1 -run '^$$' -bench 'PodStart|TunnelThroughput' -benchtime 100x ./nodeagent/runtime/containerd ./nodeagent/internal/network
	$(GO) test -run '^$$' -bench Reclaim -benchtime 1x ./nodeagent
	$(GO) test -run '^$$' -bench 'Revocation|AgentMemory|VolumeBackup|Ingress' $(SYSTEMTEST)

.PHONY: clean
clean: ## Remove what the other targets built.
	rm -rf $(BIN)

.PHONY: help
help: ## List the targets.
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16
