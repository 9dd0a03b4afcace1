# The simulator and the long suites.

.PHONY: build-sim sim sim-few sim-fixed build-mutants mutants fuzz endurance soak test-scaling \
    test-watch-long test-access-long test-backup-long test-engines test-python-engines \
    test-postgres-engines test-dist test-postgres-versions test-postgres-version \
    test-transactions-long test-operations-long test-swift-package test-encrypted test-distance \
    test-guest test-kubernetes

SIM := .build/release/martlet-sim
# Runs a script of the Python suites.
SCRIPT := PYTHONPATH=$(SUITES) python3 -B $(SUITES)

build-sim: setup
	$(SWIFT_BUILD) --product martlet-sim

sim: build-sim ## simulate worlds of every kind with new seeds, for MINUTES=10
	$(SIM) campaign --minutes $(or $(MINUTES),10)

sim-few: build-tests
	$(SIM) campaign --at-most 2

sim-fixed: build-tests
	$(SIM) campaign

# The known bugs exist only in this copy of the project.
MUTANTS := .build/mutants

build-mutants: setup
	@make/packages python3
	python3 -B make/mutate.py $(MUTANTS)
	$(SWIFT_BUILD) --package-path $(MUTANTS) --build-tests --disable-xctest

mutants: build-mutants ## print which checker finds each known bug; KILLS=1 is the fastest
	$(MUTANTS)/$(SWIFT_TESTS) --filter 'MutantTests/'
	$(MUTANTS)/$(SIM) mutants --kills $(or $(KILLS),3)

fuzz: export MARTLET_TEST_SEED := $(or $(MARTLET_TEST_SEED),$(shell date +%s))
fuzz: build-tests ## run the fuzz tests FUZZ_ROUNDS=100 times as long, and try new seeds
	@echo MARTLET_TEST_SEED=$(MARTLET_TEST_SEED)
	FUZZ_ROUNDS=$(or $(FUZZ_ROUNDS),100) $(SWIFT_TESTS) --filter '[Ff]uzz|^FailpointsTests'
	$(call pytest,.venv,contract/test_schemathesis.py,long)
	$(SCRIPT)/endurance/limits.py --seed $(MARTLET_TEST_SEED) --seeds $(or $(SEEDS),10)

endurance: $(BUILT_PROGRAM) ## load three nodes for MINUTES=60 at RATE=1000 requests/s
	@make/packages python3
	$(SCRIPT)/endurance/endurance.py

soak: setup-test $(BUILT_PROGRAM) postgres ## all parts together under faults, for MINUTES=60
	$(IN_SANDBOX) $(call pytest,.venv,soak,long) --capture=no

test-scaling: setup-test $(BUILT_PROGRAM) ## grow, shrink and break real clusters
	$(call pytest,.venv,scaling,long) --verbosity 1

# WEED names an installed SeaweedFS, instead of that of conda-forge.
test-backup-long: setup-test $(BUILT_PROGRAM) ## backups and archives under faults, and S3
	$(call pytest,.venv,backup,long)

test-operations-long: setup-test $(BUILT_PROGRAM) ## broken links, and the ways out of lost data
	$(call pytest,.venv,operations,long)

test-encrypted: build-tests .build/test.key ## crashes, full disks, snapshots, recoveries: encrypted
	$(call pytest,.venv,encryption,long)
	$(ENCRYPTED) $(SWIFT_TESTS) --no-parallel --filter '^DurabilityTests\.' \
	    --filter '^ClusterTests\.\w*(Snapshot|Recovery|FullDisk)' \
	    --filter '^RocksStorageTests\.\w*(RocksEngine|Install|FailingDisk|Flush)' --skip InfoLog
	$(ENCRYPTED) $(call pytest,.venv,scaling/test_recovery.py,long)
	$(ENCRYPTED) $(call pytest,.venv,operations/test_directories.py,not tools)

test-transactions-long: setup-test $(BUILT_PROGRAM) ## the largest commit, and a bank under faults
	$(call pytest,.venv,transactions,long)

# Other suites contribute their workloads, whose clusters get the delay.
DISTANT_TESTS := operations/test_zones.py operations/test_zone_changes.py \
    transactions/test_distance.py \
    transactions/test_distant_limits.py transactions/test_faults.py watch/test_clusters.py \
    scaling/test_failures.py::test_two_stores_die_in_turn_and_are_replaced
ROUND_TRIP_MS ?= 30
test-distance: setup-test $(BUILT_PROGRAM) ## workloads and kills with ROUND_TRIP_MS between stores
	MARTLET_ROUND_TRIP_MS=$(ROUND_TRIP_MS) .venv/bin/pytest --quiet --tb=short -m '' \
	    $(addprefix $(SUITES)/,$(DISTANT_TESTS)) $(if $(CASE),-k '$(CASE)')

test-watch-long: setup-tools $(BUILT_PROGRAM) ## watches with Chromium, failures and moves
	$(call pytest,.venv,watch,long)

test-access-long: setup-tools $(BUILT_PROGRAM) ## tokens with the page, Prometheus and a partition
	$(call pytest,.venv,access,long)

test-swift-package: setup-test $(BUILT_PROGRAM) ## use the Swift library from another package
	$(call pytest,.venv,swift,long)

# It packs the program under test, and so replaces the files of `make dist` and `make deb`.
test-dist: setup-test tarball deb ## as root: install both packages on Debian 12 and 13
	@make/packages debootstrap
	MARTLET_TEST_TARBALL=$(ARCHIVE) MARTLET_TEST_PACKAGE=$(DEB) \
	    $(call pytest,.venv,dist/test_packages.py,long)

.PHONY: test-debian-13 test-python-versions test-python-oldest test-python-newest

test-debian-13: setup-test $(BUILT_PROGRAM) ## as root: `make run` and `make test` in a Debian 13
	@make/packages debootstrap
	swift package resolve
	$(call pytest,.venv,dist/test_source.py,long) --verbosity 1 --capture=no --exitfirst

# The versions that the Python package names, in ascending order.
PYTHONS = $(shell sed -n 's/.*"Programming Language :: Python :: \(3\.[0-9]*\)".*/\1/p' \
    Sources/Python/pyproject.toml)
OLDEST_PYTHON = .build/conda/$(firstword $(PYTHONS))
NEWEST_PYTHON = .build/conda/$(lastword $(PYTHONS))
PIP_INSTALL := -m pip install --quiet --disable-pip-version-check --root-user-action ignore

.build/conda/%/created:
	@command -v micromamba >/dev/null || \
	    { echo "Install micromamba, which fetches conda-forge's Python." >&2; exit 1; }
	micromamba create --quiet --yes --prefix '$(abspath $(@D))' --override-channels \
	    --channel conda-forge python=$* pip
	touch $@

test-python-versions: test-python-oldest test-python-newest ## on the oldest and the newest Python

# The engines, SQLAlchemy and FastAPI need a later Python than the client.
test-python-oldest: setup-test $(OLDEST_PYTHON)/created $(BUILT_PROGRAM)
	$(OLDEST_PYTHON)/bin/python $(PIP_INSTALL) -c $(SUITES)/package/requirements.txt pytest flit_core
	$(call pytest,$(OLDEST_PYTHON),package,not long and not extras) \
	    --ignore $(SUITES)/package/analytics

test-python-newest: setup-tools $(NEWEST_PYTHON)/created $(BUILT_PROGRAM)
	$(NEWEST_PYTHON)/bin/python $(PIP_INSTALL) -r $(SUITES)/package/requirements.txt
	$(call pytest,$(NEWEST_PYTHON),package,not long)

# The tests of one file may share a guest, so each file stays with one of the workers.
GUESTS ?= 2
test-guest: $(if $(MARTLET_EXTENSION),,postgres)
test-guest: setup-test $(BUILT_PROGRAM) ## as root: systemd, Docker and losses of power, under QEMU
	@make/packages debootstrap qemu-system-x86 qemu-utils e2fsprogs cpio libeatmydata1
	$(call pytest,.venv,guest,long) --numprocesses $(GUESTS) --dist loadfile -rfEs --durations 10

# MARTLET_TEST_KUBERNETES names another folder with these programs.
KUBERNETES := .build/kubernetes

$(KUBERNETES)/installed:
	@command -v micromamba >/dev/null || \
	    { echo "Install micromamba, which fetches conda-forge's Kubernetes." >&2; exit 1; }
	micromamba create --quiet --yes --prefix '$(abspath $(@D))' --override-channels \
	    --channel conda-forge etcd coredns $(patsubst %,kubernetes-%=1.34,server client node)
	touch $@

test-kubernetes: setup-test $(KUBERNETES)/installed $(BUILT_PROGRAM) ## as root: with a kubelet
	@make/packages debootstrap qemu-system-x86 qemu-utils e2fsprogs cpio socat libcurl4
	$(call pytest,.venv,kubernetes,long) --numprocesses $(GUESTS) -rfEs --durations 10

test-engines: test-python-engines test-postgres-engines ## TPC-H, Django, JDBC and more

TPCH_DATA := .build/tpch/data

$(TPCH_DATA)/queries.json: $(SUITES)/package/generate_tpch.py .build/tpch/installed
	.build/tpch/bin/python $< $(@D)

test-python-engines: setup-tools $(TPCH_DATA)/queries.json $(BUILT_PROGRAM)
	TPCH_DATA=$(TPCH_DATA) $(call pytest,$(PYTHON_VENV),package,long)

# SQLLOGICTEST=FOLDER adds the files of sqllogictest in that folder, and MIGRATION_ROWS sets the
# size of a migration. The rolling upgrade needs MARTLET_PREVIOUS_PROGRAM, with the martlet.so of
# that release in the same folder.
test-postgres-engines: setup-tools .build/sql/installed $(TPCH_DATA)/queries.json \
    $(BUILT_PROGRAM) postgres
	@make/packages libpostgresql-jdbc-java
	TPCH_DATA=$(TPCH_DATA) $(IN_SANDBOX) $(call pytest,.build/sql,postgres,long) -rs

# Each server is in a temporary folder, because the user postgres may not reach the checkout. Its
# headers name an xlocale.h, which glibc has merged into locale.h.
test-postgres-versions: setup-test setup-postgres $(BUILT_PROGRAM) ## SQL on PostgreSQL 17 and 18
	@command -v micromamba >/dev/null || \
	    { echo "Skipped. Install micromamba to test with conda-forge's PostgreSQL."; exit 0; }; \
	set -e; folder=$$(mktemp -d); trap 'rm -rf "$$folder"' EXIT; trap 'exit 1' HUP INT TERM; \
	umask 022; chmod 755 "$$folder"; \
	for version in $(or $(VERSIONS),17 18); do \
	    server=$$folder/$$version; \
	    micromamba create --quiet --yes --prefix "$$server" --override-channels \
	        --channel conda-forge postgresql=$$version; \
	    touch "$$server/include/xlocale.h"; \
	    cp $(EXTENSION_SCRIPTS) "$$("$$server/bin/pg_config" --sharedir)/extension"; \
	    $(MAKE) --no-print-directory test-postgres-version PG_CONFIG="$$server/bin/pg_config"; \
	done

test-postgres-version: $(EXTENSION)
	$(IN_SANDBOX) $(call pytest,.venv,postgres,not long)
	$(IN_SANDBOX) .venv/bin/pytest --quiet --tb=short $(SUITES)/postgres/schemas/test_dumps.py -m long
