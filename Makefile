# The development tasks; `make help` lists them. `make run` and `make test` install the missing
# Debian packages, and change nothing the second time.
#
# One release build serves all targets: tests use `package` access instead of `@testable`, so they
# test the binary that users run.

SHELL := /bin/sh
.DELETE_ON_ERROR:
# Builds and the Swift tests use all cores by themselves.
ifndef SIDE_BY_SIDE
.NOTPARALLEL:
endif
.PHONY: help run build install deb test test-swift test-engines tidy lint fix sim soak mutants \
    bench bench-docs bench-commits bench-regions fuzz openapi man docker ci setup setup-test \
    test-three-nodes endurance

SWIFT_VERSION := 6.3
# The commit, for /v1/status. A tarball that is unpacked inside another repository has no commit,
# and its build reports "unknown".
export BUILD_REVISION := $(shell git ls-files --error-unmatch Makefile >/dev/null 2>&1 \
    && git describe --always --dirty --abbrev=12 --exclude='*' 2>/dev/null)
# The folder with Swift's backtrace tool, which a program with static Swift libraries needs to print
# a stack trace after a crash.
export SWIFT_ROOT := $(shell swiftc -print-target-info 2>/dev/null \
    | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
# Without colours, because a build for a terminal and one for a file would otherwise have different
# flags and each compile everything again.
SWIFT_FLAGS := -c release --no-color-diagnostics --explicit-target-dependency-import-check error
SWIFT_BUILD := swift build $(SWIFT_FLAGS)
# Without @testable imports, the program is compiled for the tests exactly as for its users.
SWIFT_TEST := swift test $(SWIFT_FLAGS) --disable-xctest --disable-testable-imports

# Compares the responses of the nodes in all tests with openapi.yaml. Prints only differences.
CHECK_EXCHANGES := .venv/bin/python Tests/Contract/check_exchanges.py openapi.yaml \
    .build/exchanges.ndjson --quiet

PACKAGES := ca-certificates git g++ pkg-config \
    librocksdb-dev libnghttp2-dev libssl-dev libsimdjson-dev zlib1g-dev
TEST_PACKAGES := curl nghttp2-client openssl prometheus default-jdk-headless python3-venv \
    protobuf-compiler nftables dpkg-dev jq libfaketime shellcheck golang-go nodejs node-typescript
BENCH_PACKAGES := python3 wrk etcd-server redis-server webdis nghttp2-server nghttp2-client
COMPONENT_TESTS :=

help: ## show this list
	@sed -n 's/^\([a-z-]*\):[^#]*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 18

setup:
	@.ci/toolchain $(SWIFT_VERSION)
	@.ci/packages $(PACKAGES)

# Installs all packages in one step, so that users without root ask their administrator only once.
setup-test:
	@.ci/toolchain $(SWIFT_VERSION)
	@.ci/packages $(PACKAGES) $(TEST_PACKAGES)
	@$(MAKE) --silent --no-print-directory .venv/installed

.venv/installed: Tests/requirements.txt
	@echo Installing the Python tools of the tests into .venv
	python3 -m venv .venv
	.venv/bin/pip install --quiet --disable-pip-version-check -r Tests/requirements.txt
	touch $@

build: setup ## build the release program, .build/release/martlet
	$(SWIFT_BUILD) --product martlet

run: build ## run a node on http://127.0.0.1:7171, data in ./martlet-data
	exec .build/release/martlet serve --data-dir martlet-data

PROGRAM := .build/release/martlet
PREFIX := /usr/local
# Where the settings are: in /etc, unless everything goes to a folder such as ~/.local.
SYSCONFDIR := $(if $(filter /usr /usr/local,$(PREFIX)),/etc,$(PREFIX)/etc)
ZSH_COMPLETIONS := $(PREFIX)/share/zsh/site-functions
# fish does not look in /usr/local.
FISH_COMPLETIONS := $(if $(filter /usr/local,$(PREFIX)),/etc/fish/completions,$(strip \
    $(PREFIX)/share/fish/vendor_completions.d))
INSTALL := install -D -m 0644
CREATE := $(INSTALL) /dev/null
MANUAL = $(DESTDIR)$(PREFIX)/share/man/man1/martlet.1
COMPLETIONS_BASH = $(DESTDIR)$(PREFIX)/share/bash-completion/completions/martlet
COMPLETIONS_ZSH = $(DESTDIR)$(ZSH_COMPLETIONS)/_martlet
COMPLETIONS_FISH = $(DESTDIR)$(FISH_COMPLETIONS)/martlet.fish
UNIT = $(DESTDIR)$(PREFIX)/lib/systemd/system/martlet.service

# Installs what `make build` has built, and builds only if there is nothing, so that root needs no
# Swift for `sudo make install`. Generated files are written directly to their destination, because
# files in .build would belong to root afterwards.
install: $(PROGRAM) ## install program, manual page, completions and systemd unit to PREFIX
	@command -v python3 >/dev/null || .ci/packages python3
	install -D -s -m 0755 $(PROGRAM) $(DESTDIR)$(PREFIX)/bin/martlet
	$(CREATE) $(MANUAL) && .ci/manual-page $(PROGRAM) > $(MANUAL)
	gzip -9nf $(MANUAL)
	$(CREATE) $(COMPLETIONS_BASH) && $(PROGRAM) completion bash > $(COMPLETIONS_BASH)
	$(CREATE) $(COMPLETIONS_ZSH) && $(PROGRAM) completion zsh > $(COMPLETIONS_ZSH)
	$(CREATE) $(COMPLETIONS_FISH) && $(PROGRAM) completion fish > $(COMPLETIONS_FISH)
	$(CREATE) $(UNIT) && sed -e 's|/usr/bin/martlet|$(PREFIX)/bin/martlet|' \
	    -e 's|/etc/martlet|$(SYSCONFDIR)/martlet|' docker/systemd/martlet.service > $(UNIT)
	$(CREATE) $(UNIT:.service=-backup.service) && sed -e 's|/usr/bin/martlet|$(PREFIX)/bin/martlet|' \
	    -e 's|/etc/martlet|$(SYSCONFDIR)/martlet|' docker/systemd/martlet-backup.service \
	    > $(UNIT:.service=-backup.service)
	$(INSTALL) docker/systemd/martlet-backup.timer $(UNIT:.service=-backup.timer)
	test -e $(DESTDIR)$(SYSCONFDIR)/martlet/martlet.toml || \
	    $(INSTALL) docker/systemd/martlet.toml $(DESTDIR)$(SYSCONFDIR)/martlet/martlet.toml

$(PROGRAM):
	$(MAKE) build

DEB = .build/martlet_$(VERSION)_$(shell dpkg --print-architecture 2>/dev/null).deb

deb: $(PROGRAM) ## make a Debian package
	@.ci/packages dpkg-dev
	rm -rf .build/deb
	umask 022 && $(MAKE) install PREFIX=/usr DESTDIR=.build/deb \
	    ZSH_COMPLETIONS=/usr/share/zsh/vendor-completions
	.ci/deb $(VERSION) .build/deb $(DEB)

# The suites of the components wait more than they compute, so two run at a time.
test: test-swift test-three-nodes ## run all tests, and list the failures again at the end
	@$(MAKE) --no-print-directory --jobs 2 --output-sync --keep-going SIDE_BY_SIDE=1 \
	    $(addprefix --old-file ,setup setup-test setup-postgres build) $(COMPONENT_TESTS)

test-engines: ## run the long suites with other engines as clients

test-swift: setup-test
	@.ci/with-summary sh -c '$(SWIFT_TEST) && $(CHECK_EXCHANGES)'

# These need a machine that does nothing else, so they are no part of the parallel Swift tests.
test-three-nodes: setup-test build
	.venv/bin/pytest --quiet -p no:cacheprovider Tests/Endurance
	.venv/bin/python Tests/Endurance/readme.py
	.venv/bin/python Tests/Endurance/limits.py

endurance: $(if $(MARTLET_BINARY),,build) ## load three nodes for MINUTES=60 at RATE=1000 requests/s
	@command -v python3 >/dev/null || .ci/packages python3
	python3 Tests/Endurance/endurance.py

lint: setup-test ## run the linters of all languages, without a build
	swift format lint --strict --parallel --recursive Package.swift Sources Tests
	@LINT_CFLAGS='$(LINT_CFLAGS)' MYPY_FLAGS='$(MYPY_FLAGS)' .ci/lint

tidy: lint ## check the style and the project rules
	$(SWIFT_TEST) --filter TidyTests

fix: setup ## correct the style with swift-format
	swift format format --in-place --parallel --recursive Package.swift Sources Tests

fuzz: setup-test build ## run the fuzz tests FUZZ_ROUNDS times as long as in `make test`
	FUZZ_ROUNDS=$${FUZZ_ROUNDS:-100} $(SWIFT_TEST) --filter '[Ff]uzz'
	.venv/bin/python Tests/Endurance/limits.py --seed $$(date +%s) --seeds $${SEEDS:-10}

# The numbers of seeds take about 40 minutes of one core. SEED=n replays one seed with its trace.
SIM := .build/release/martlet-sim

sim: setup ## simulate clusters of 1 to 9 nodes, or trace SEED=n NODES=3 SECONDS=4
	$(SWIFT_BUILD) --product martlet-sim
ifdef SEED
	$(SIM) --seed $(SEED) --nodes $${NODES:-1} --seconds $${SECONDS:-2} --trace
else
	$(SIM) sweep
	$(SIM) sweep --splits
	$(SIM) sweep --moves
	$(SIM) sweep --merges
	$(SIM) --seeds $${SEEDS:-400} --coverage
	$(SIM) --nodes 3 --seconds 4 --seeds $${SEEDS:-400} --coverage
	$(SIM) --nodes 5 --seconds 4 --seeds $${SEEDS:-250} --coverage
	$(SIM) --stores 4 --seconds 3 --seeds $${SEEDS:-60}
	$(SIM) --stores 6 --seconds 3 --seeds $${SEEDS:-40}
	$(SIM) --stores 9 --seconds 3 --seeds $${SEEDS:-20}
	$(SIM) --stores 6 --heat --splits 6 --seconds 10 --seeds $${SEEDS:-10}
	$(SIM) --stores 4 --merges --seconds 4 --seeds $${SEEDS:-40}
	$(SIM) --stores 6 --merges --seconds 4 --watchers 4 --seeds $${SEEDS:-12}
	$(SIM) --stores 4 --merges --seconds 4 --backups --seeds $${SEEDS:-12}
	$(SIM) --watchers 4 --seeds $${SEEDS:-50}
	$(SIM) --watchers 4 --nodes 3 --seconds 4 --seeds $${SEEDS:-50}
	$(SIM) --watchers 4 --nodes 3 --seconds 4 --splits 5 --versioned-splits 5 --seeds $${SEEDS:-50}
	$(SIM) --watchers 4 --stores 4 --seconds 3 --splits 4 --versioned-splits 4 --seeds $${SEEDS:-12}
	$(SIM) --replica-reads --nodes 3 --seconds 4 --splits 0 --seeds $${SEEDS:-50}
	$(SIM) --replica-reads --nodes 3 --seconds 4 --splits 5 --versioned-splits 5 --seeds $${SEEDS:-50}
	$(SIM) --replica-reads --stores 5 --seconds 3 --splits 4 --versioned-splits 4 --seeds $${SEEDS:-12}
	$(SIM) --backups --nodes 3 --seconds 3 --splits 4 --versioned-splits 4 --seeds $${SEEDS:-30}
	$(SIM) --steady --seeds $${SEEDS:-300}
	$(SIM) --steady --nodes 3 --seeds $${SEEDS:-100}
	$(SIM) scenario --count $${SCENARIOS:-2000}
	$(SIM) scenario --splits --count $${SCENARIOS:-1000}
endif

soak: setup ## simulate new clusters of NODES=3 for MINUTES=60
	$(SWIFT_BUILD) --product martlet-sim
	$(SIM) --nodes $${NODES:-3} --seconds 4 --seed $$(date +%s)000 --minutes $${MINUTES:-60} \
	    --coverage

mutants: setup ## print which checker finds each known bug; KILLS=1 is the fastest
	$(SWIFT_BUILD) --product martlet-sim --scratch-path .build/mutants -Xswiftc -DMARTLET_MUTATIONS
	.build/mutants/release/martlet-sim mutants --jobs $$(nproc) --kills $${KILLS:-3}

openapi: setup-test ## check openapi.yaml with two validators, and convert it for the server
	.venv/bin/openapi-spec-validator openapi.yaml
	.venv/bin/python Tests/Contract/house_style.py openapi.yaml
	.venv/bin/python .ci/openapi-json
	.venv/bin/openapi-generator-cli validate --recommend -i openapi.yaml

man: $(PROGRAM) ## write the manual page, .build/martlet.1
	@command -v python3 >/dev/null || .ci/packages python3
	.ci/manual-page $(PROGRAM) > .build/martlet.1

bench: $(if $(MARTLET_BINARY),,build) ## compare with etcd, Redis and nghttpd; ROUNDS=5 SECONDS=2
	-@.ci/packages $(BENCH_PACKAGES)
	python3 -B Tests/Bench/run.py $(PARTS)

bench-docs: ## write the results of the last make bench into the manual
	python3 -B Tests/Bench/publish.py

bench-commits: $(if $(MARTLET_BINARY),,build) ## measure large transactions and lost coordinators
	@.ci/packages python3 wrk
	python3 -B Tests/Bench/commits.py

bench-regions: $(if $(MARTLET_BINARY),,build) ## measure splits, and up to 10,000 regions
	@.ci/packages python3 wrk
	python3 -B Tests/Bench/regions.py

VERSION = $(shell sed -n 's/.*static let version = "\(.*\)".*/\1/p' \
    Sources/martlet/VersionCommand.swift)

docker: ## build the container image, martlet:latest
	docker build -f docker/Dockerfile -t martlet:latest \
	    --build-arg REVISION=$(BUILD_REVISION) --build-arg VERSION=$(VERSION) .

ci: tidy test sim mutants ## run all checks of a change

# A component with tools of its own has a file there. It adds its packages to TEST_PACKAGES, its
# short suite to COMPONENT_TESTS, and other targets to the prerequisites of test-engines and lint.
include $(sort $(wildcard .ci/*.mk))
