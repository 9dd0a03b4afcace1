# The tests and the linters; docs/dev/checks.md describes their levels. Each stage is a target that
# also runs alone, and make/stages runs them all. CASE=word selects the tests with this word in
# their name. A stage starts its tests once, with its last command, so that one can be repeated.

# Stages with real processes wait more than they compute, so they run side by side, and the longest
# begin first. They never run beside the pure tests or the simulator, which keep all cores busy.
SERVICE_STAGES := test-cluster test-sockets test-program test-operations test-regions \
    test-durability test-contract test-access test-watch test-placement test-released \
    test-transactions test-backup test-endurance test-encryption test-encrypted-kills \
    test-indexes test-signin test-swift-failures test-deployment test-memory
# Those of them that `make test` runs: about two minutes of real nodes, with kills and restores.
QUICK_STAGES := test-watch test-transactions test-backup test-endurance
GATE_STAGES := test-contract $(QUICK_STAGES) test-durability test-access test-signin \
    test-released test-deployment test-memory test-index-uses
TOOL_STAGES := test-python test-postgres test-clients test-failures test-signin-long test-provider
RUN_STAGES := python3 -B -m make.stages --pure 'test-pure test-sweeps' \
    '$(MAKE) --no-print-directory \
    $(addprefix --old-file ,setup setup-test setup-tools setup-postgres build build-tests)'

.PHONY: test test-all ci stress setup-test setup-tools build-tests test-pure test-sweeps \
    test-exchanges test-stalls test-runner $(SERVICE_STAGES) $(TOOL_STAGES) test-page \
    test-javascript test-instructions lint tidy fix openapi test-javascript-long test-many-cores \
    test-memory-long test-index-uses test-indexes-long test-released-long test-subjects

# Whether this is a part of `make test` without GATE, which needs fewer targets and packages.
IS_QUICK := $(filter 0,$(MARTLET_ALL_TESTS))

# The variables select what is built and installed. Only another make reads them from its start.
test: export MARTLET_ALL_TESTS := $(if $(GATE),1,0)
test: export MARTLET_TEST_GATE := $(if $(GATE),1,0)
test: ## the pure tests, and about two minutes with real nodes
	@$(MAKE) --no-print-directory build-tests
ifdef GATE
	@$(RUN_STAGES) --stage-seconds 1200 test-pure '$(GATE_STAGES) test-runner' test-exchanges \
	    test-instructions sim-few
else
	@$(RUN_STAGES) --stage-seconds 1200 test-pure '$(QUICK_STAGES)' test-exchanges
endif

ci: ## the gate: the linters, `make test`, and a few further stages
	@.ci/run

# Chromium comes later, because it aborts its requests whenever a test adds a network interface.
test-all: lint build-tests ## all tests of the service, the clients, the page, Spark and SQL
	@$(RUN_STAGES) test-pure \
	    '$(TOOL_STAGES) test-indexes-long test-released-long $(SERVICE_STAGES) test-runner' \
	    'test-page test-javascript test-exchanges' test-many-cores test-stalls \
	    test-subjects test-instructions test-sweeps sim-fixed

# Without CASE and STAGES it takes the real processes of the gate.
stress: $(if $(STAGES),setup-tools) build-tests ## repeat tests RUNS=20 times beside busy programs
	@$(RUN_STAGES) --stress $(or $(RUNS),20) \
	    '$(or $(STAGES),$(if $(CASE),$(SERVICE_STAGES),$(GATE_STAGES) test-runner))'

# Set-up

# What the quick stages need from Debian, and from PyPI in the versions of requirements.txt.
QUICK_PACKAGES := curl jq openssl python3-venv
QUICK_REQUIREMENTS := pytest PyYAML jsonpatch openapi-schema-validator PyJWT cryptography
TEST_PACKAGES := $(QUICK_PACKAGES) nghttp2-client prometheus protobuf-compiler nftables \
    dpkg-dev iproute2 libfaketime nginx-light $(PACKING_PACKAGES) xz-utils
# A Node.js from elsewhere includes npm, and conflicts with Debian's package of it.
TOOL_PACKAGES := default-jdk-headless golang-go nodejs node-typescript eslint shellcheck valgrind \
    chromium chromium-driver fonts-dejavu-core $(POSTGRES_PACKAGES) \
    $(if $(shell command -v npm),,npm)
SUITES := Tests/EndToEnd
PYTHON_VENV := .build/python

# Each installs its packages in one step, so that users without root ask their administrator once.
setup-test:
	@make/toolchain $(SWIFT_VERSION)
	@make/packages $(PACKAGES) $(if $(IS_QUICK),$(QUICK_PACKAGES),$(TEST_PACKAGES))
	@$(MAKE) --silent --no-print-directory .venv/installed$(if $(IS_QUICK),-quick)

setup-tools:
	@echo 'This needs Java, Go, Node.js, Chromium and PostgreSQL from Debian, and Spark, DuckDB'
	@echo 'and Polars from PyPI. What is missing is installed now, and takes up to 3 GB.'
	@make/toolchain $(SWIFT_VERSION)
	@make/packages $(PACKAGES) $(TEST_PACKAGES) $(TOOL_PACKAGES)
	@$(MAKE) --silent --no-print-directory .venv/installed $(PYTHON_VENV)/installed

.venv/installed: $(SUITES)/requirements.txt
$(PYTHON_VENV)/installed: $(SUITES)/package/requirements.txt
.build/tpch/installed: $(SUITES)/package/requirements-tpch.txt
.build/sql/installed: $(SUITES)/postgres/requirements.txt
.build/provider/installed: $(SUITES)/signin/requirements.txt
.venv/installed $(PYTHON_VENV)/installed $(patsubst %,.build/%/installed,tpch sql provider):
	@echo Installing the packages of $^ into $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check -r $^
	touch $@

.venv/installed-quick: $(SUITES)/requirements.txt make/test.mk
	@echo Installing $(QUICK_REQUIREMENTS) into $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check -c $< $(QUICK_REQUIREMENTS)
	touch $@

# The Swift tests

# Without @testable imports, the program is compiled exactly as by `make build`, and only once.
# --build-tests also compiles the targets that no test imports, such as the simulator's program.
build-tests: setup-test $(if $(IS_QUICK),$(BUILT_PROGRAM))
	$(SWIFT_BUILD) $(if $(IS_QUICK),--product martletPackageTests,--build-tests) --disable-xctest
	rm -rf .build/exchanges

SWIFT_TESTS := .build/release/martletPackageTests.xctest --testing-library swift-testing --quiet \
    $(if $(MARTLET_TEST_RECORDS),--event-stream-version 0 \
    --event-stream-output-path "$$MARTLET_TEST_RECORDS/swift.ndjson")
SELECTED = --filter $(if $(MARTLET_ONLY_TEST),"$$MARTLET_ONLY_TEST",'^$(SUITE).*$(CASE)')
# The tests with real processes, sockets or threads, as regular expressions. All others are pure.
SOCKET_TARGETS := HTTP|Runtime|RocksStorage|Injection|LoadGenerator|MartletClient
REGION_SUITES := ClusterTests\.\w*(Region|Split|Merge|Coordinator)
test-program: SUITE := ProcessTests\.
test-cluster: SUITE := (?!$(REGION_SUITES))ClusterTests\.
test-regions: SUITE := $(REGION_SUITES)
test-durability: SUITE := DurabilityTests\.
test-sockets: SUITE := ($(SOCKET_TARGETS))Tests\.
test-encrypted-kills: SUITE := (?=.*killedAtAnyMoment)DurabilityTests\.
# The simulator's tests that run many worlds. Those which compare two traces of one world are cheap.
SWEEPS := SimulationTests\.(\w*World|CrashSweep)Tests/(?!\w*OneTrace)

test-pure: build-tests ## the Swift tests that need no real time: units and scenarios
	$(SWIFT_TESTS) --skip '^(Process|Cluster|Durability|$(SOCKET_TARGETS))Tests\.' \
	    --skip '^$(SWEEPS)' $(if $(CASE),--filter '$(CASE)')

test-sweeps: build-tests
	$(SWIFT_TESTS) --filter '^(?=$(SWEEPS)).*$(CASE)'

# One test at a time: a test that waits for a process blocks a thread of Swift's small pool, and
# the time of other tests would run out meanwhile.
test-program test-cluster test-regions test-durability test-sockets: build-tests
	$(SWIFT_TESTS) --no-parallel $(SELECTED)

# Compares the responses that the Swift tests have recorded with openapi.yaml.
test-exchanges: setup-test
	cat .build/exchanges/*.ndjson > .build/exchanges.ndjson
	.venv/bin/python $(SUITES)/contract/check_exchanges.py openapi.yaml .build/exchanges.ndjson \
	    --quiet

# The Python suites

# Its arguments are a virtual environment, a folder and the markers.
pytest = $(1)/bin/pytest --quiet --tb=short $(SUITES)/$(2) -m '$(3)' $(if $(CASE),-k '$(CASE)')
# The timeouts allow for a busy machine.
IN_SANDBOX := PGOPTIONS='-c martlet.timeout=300s' PGCTLTIMEOUT=300 $(SANDBOX)

test-contract test-endurance test-watch test-access test-backup test-released test-operations \
    test-transactions test-encryption test-indexes test-signin test-runner: test-%: \
    setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,$*,not long and not tools$(if $(IS_QUICK), and not gate))

# They say why they skip tests, as where namespaces or control groups are not permitted.
test-deployment test-memory: test-%: setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,$*,not long) -rfEs

test-memory-long: setup-test $(BUILT_PROGRAM) ## the largest loads on nodes with the least memory
	$(call pytest,.venv,memory,long) -rfEs --capture=no

# SQLite judges the plans, and workers share a queue. test-indexes includes the short variants.
INDEX_USES := indexes/test_judged_queries.py $(SUITES)/indexes/test_scheduled_jobs.py
test-index-uses: setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,$(INDEX_USES),not long)

test-indexes-long: setup-test $(BUILT_PROGRAM) ## 5,000 queries beside SQLite, queues and cleanups
	$(call pytest,.venv,indexes,long)

# With MARTLET_PREVIOUS_PROGRAM, it also upgrades a cluster of the previous release under load.
test-released-long: setup-test $(BUILT_PROGRAM) ## open the data that each release has stored
	$(call pytest,.venv,released,long) -rfEs

# It runs a Swift test too.
test-runner: build-tests

# With this variable, the stores of all tests are encrypted. `make test-encrypted` runs more so.
ENCRYPTED := MARTLET_TEST_KEY_FILE='$(CURDIR)/.build/test.key'

.build/test.key:
	mkdir -p $(@D) && umask 077 && printf '%064d\n' 1 > $@

test-encrypted-kills: build-tests .build/test.key
	$(ENCRYPTED) $(SWIFT_TESTS) --no-parallel $(SELECTED)

# No limit may shrink on a machine with 64 cores.
LIMIT_TESTS := endurance/test_limits.py transactions/test_limits.py \
    transactions/test_json_values.py::test_the_limits_and_mistakes_of_value_json \
    transactions/test_sorted_queries.py::test_the_rows_of_all_regions_share_one_limit_of_bytes \
    transactions/test_waits.py::test_large_waiters_leave_memory_for_the_holder \
    access/test_clusters.py::test_a_rate_limit_concerns_only_its_token \
    operations/test_manual_pages.py::test_the_limits_are_those_of_the_node
test-many-cores: setup-test $(BUILT_PROGRAM) ## the tests of limits on nodes with 63 event loops
	MARTLET_TEST_CORES=63 .venv/bin/pytest --quiet -m 'not long' \
	    $(addprefix $(SUITES)/,$(LIMIT_TESTS)) $(if $(CASE),-k '$(CASE)')

# No request around a limit may cause an election, or a step of an event loop without a bound.
# Other load could cause elections, so no stage runs beside it.
test-stalls: setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,endurance,long) --ignore $(SUITES)/endurance/test_instructions.py

test-instructions: setup-test $(BUILT_PROGRAM) ## count the instructions of some requests
	@make/packages valgrind
	$(call pytest,.venv,endurance/test_instructions.py,long) --capture=no

test-placement: setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,scaling,not long)

test-clients: setup-tools $(BUILT_PROGRAM)
	$(call pytest,.venv,contract,tools and not long) $(SUITES)/operations/test_profiles.py

# One table of failures for the three clients. The Swift tests contain the driver of theirs.
test-failures: setup-tools $(BUILT_PROGRAM)
	$(call pytest,.venv,clients,not long)

test-signin-long: setup-tools $(BUILT_PROGRAM)
	$(call pytest,.venv,signin,long) $(patsubst %,--ignore $(SUITES)/signin/test_%.py,provider memory)

# A core verifies new JWTs with an eighth of a thread. Beside other stages the test takes too long.
test-subjects: setup-test $(BUILT_PROGRAM)
	$(call pytest,.venv,signin/test_memory.py,long)

test-provider: setup-test .build/provider/installed $(BUILT_PROGRAM) ## sign in at a real issuer
	$(call pytest,.build/provider,signin/test_provider.py,long)

test-swift-failures: build-tests
	$(call pytest,.venv,swift,not long)

test-page: setup-tools $(BUILT_PROGRAM) ## test the page in headless Chromium
	$(call pytest,.venv,page,not long)

test-javascript: setup-tools $(BUILT_PROGRAM) ## test the JavaScript client in Node.js and Chromium
	$(call pytest,.venv,javascript,not long)

test-javascript-long: setup-tools $(BUILT_PROGRAM) ## count to 1,000 with it while nodes are killed
	$(call pytest,.venv,javascript,long)

# The linters check the package without the engines, so mypy checks it here with their types.
test-python: setup-tools $(BUILT_PROGRAM) ## test the Python package, the recipes and the engines
	.venv/bin/mypy --strict --python-executable $(PYTHON_VENV)/bin/python \
	    --cache-dir $(PYTHON_VENV)/mypy Sources/Python/martlet
	$(call pytest,$(PYTHON_VENV),package,not long)

test-postgres: setup-tools $(BUILT_PROGRAM) postgres ## test the PostgreSQL extension
	$(IN_SANDBOX) $(call pytest,.venv,postgres,not long)

# Style

lint: setup-tools ## check the project rules and the style of all languages, without a build
	@LINT_CFLAGS='$(POSTGRES_CFLAGS) -I $(GLUE)/include' make/lint

tidy: lint build-tests ## the same, and compare the metrics with their documents and alerts
	$(SWIFT_TESTS) --filter '^TidyTests\.'

fix: setup ## correct the style with swift-format
	swift format format --in-place --parallel --recursive Package.swift Sources Tests

openapi: setup-tools ## check and convert openapi.yaml, and generate the manual's reference
	.venv/bin/openapi-spec-validator openapi.yaml
	.venv/bin/python $(SUITES)/contract/house_style.py openapi.yaml
	.venv/bin/python make/openapi-json
	.venv/bin/openapi-generator-cli validate --recommend -i openapi.yaml
