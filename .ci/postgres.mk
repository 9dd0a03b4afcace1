# The PostgreSQL extension. It is built without SwiftPM, so that only these targets need the headers
# of PostgreSQL, and the program is never rebuilt because of them.

.PHONY: setup-postgres postgres install-postgres deb-postgres sql test-postgres \
    test-postgres-engines bench-postgres

POSTGRES_VERSION := 15
POSTGRES_PACKAGES := postgresql-$(POSTGRES_VERSION) postgresql-server-dev-$(POSTGRES_VERSION)
TEST_PACKAGES += $(POSTGRES_PACKAGES)
PG_CONFIG := /usr/lib/postgresql/$(POSTGRES_VERSION)/bin/pg_config

EXTENSION_BUILD := .build/postgres
EXTENSION := $(EXTENSION_BUILD)/martlet.so
EXTENSION_SCRIPTS := Sources/CPostgres/martlet.control Sources/CPostgres/martlet--1.0.sql
EXTENSION_HEADERS := $(wildcard Sources/CPostgres/include/*)
EXTENSION_OBJECTS := \
    $(patsubst Sources/CPostgres/%.c,$(EXTENSION_BUILD)/c/%.o,$(wildcard Sources/CPostgres/*.c)) \
    $(patsubst %,$(EXTENSION_BUILD)/%.o,Base SQLSession MartletPostgres)
POSTGRES_CFLAGS := -D_GNU_SOURCE -isystem /usr/include/postgresql/$(POSTGRES_VERSION)/server
LINT_CFLAGS += $(POSTGRES_CFLAGS)
EXTENSION_OPTIMISATION := -O
# The language settings are those of Package.swift.
EXTENSION_SWIFTC = swiftc $(EXTENSION_OPTIMISATION) -swift-version 6 -warnings-as-errors \
    $(patsubst %,-enable-upcoming-feature %,ExistentialAny MemberImportVisibility \
        InternalImportsByDefault) \
    -package-name martlet -parse-as-library -wmo -static -I $(EXTENSION_BUILD) \
    -I Sources/CPostgres/include -I Sources/C/COpenSSL \
    -module-name $(basename $(@F)) -emit-module \
    -emit-module-path $(@:.o=.swiftmodule) -c -o $@ $(filter %.swift,$^)

setup-postgres:
	@.ci/toolchain $(SWIFT_VERSION)
	@.ci/packages g++ python3 libssl-dev $(POSTGRES_PACKAGES)

lint: setup-postgres

$(EXTENSION_BUILD)/Base.o: $(wildcard Sources/Base/*.swift)
	@mkdir -p $(@D) && echo Compiling $(@F) && $(EXTENSION_SWIFTC)

$(EXTENSION_BUILD)/SQLSession.o: $(wildcard Sources/SQLSession/*.swift) $(EXTENSION_BUILD)/Base.o
	@echo Compiling $(@F) && $(EXTENSION_SWIFTC)

$(EXTENSION_BUILD)/MartletPostgres.o: $(wildcard Sources/MartletPostgres/*.swift) \
    Sources/CPostgres/include/bridge.h $(EXTENSION_BUILD)/SQLSession.o
	@echo Compiling $(@F) && $(EXTENSION_SWIFTC)

# PostgreSQL's own code needs -fwrapv and -fno-strict-aliasing, and so do its inline functions.
$(EXTENSION_BUILD)/c/%.o: Sources/CPostgres/%.c $(EXTENSION_HEADERS)
	@mkdir -p $(@D) && echo Compiling $(@F)
	@$(CC) -std=gnu11 -O2 -Wall -Wextra -Werror -fPIC -fwrapv -fno-strict-aliasing \
	    -fstack-protector-strong $(POSTGRES_CFLAGS) -I Sources/CPostgres/include -c -o $@ $<

# Swift's libraries are linked statically and hidden, so the server needs no Swift.
$(EXTENSION): $(EXTENSION_OBJECTS)
	@echo Linking $@
	@swiftc -emit-library -static-stdlib -use-ld=lld -Xlinker --exclude-libs=ALL \
	    -Xlinker -Bsymbolic -Xlinker --gc-sections -no-toolchain-stdlib-rpath -o $@ $^

postgres: setup-postgres $(EXTENSION) ## build the PostgreSQL extension, .build/postgres/martlet.so

# Like `install`, this builds only if there is nothing, so that root needs no Swift.
install-postgres: ## install the extension into PostgreSQL's folders
	@test -e $(EXTENSION) || $(MAKE) postgres
	install -D -s -m 0644 $(EXTENSION) "$(DESTDIR)$$($(PG_CONFIG) --pkglibdir)/martlet.so"
	$(INSTALL) -t "$(DESTDIR)$$($(PG_CONFIG) --sharedir)/extension" $(EXTENSION_SCRIPTS)

EXTENSION_ROOT := $(EXTENSION_BUILD)/deb
EXTENSION_DEB = $(subst martlet_,postgresql-$(POSTGRES_VERSION)-martlet_,$(DEB))

deb-postgres: ## make a Debian package of the extension
	@.ci/packages dpkg-dev
	rm -rf $(EXTENSION_ROOT)
	umask 022 && $(MAKE) install-postgres DESTDIR=$(EXTENSION_ROOT) && \
	    .ci/deb-postgres $(VERSION) $(POSTGRES_VERSION) $(EXTENSION_ROOT) $(EXTENSION_DEB)

sql: build postgres ## open psql on a temporary node and PostgreSQL
	@.ci/sql $(PROGRAM) $(PG_CONFIG) psql

COMPONENT_TESTS += test-postgres
test-engines: test-postgres-engines

# The timeouts allow for a busy machine.
POSTGRES_TESTS = MARTLET_PROGRAM=$(PROGRAM) PGOPTIONS='-c martlet.timeout=300s' PGCTLTIMEOUT=300 \
    .ci/sql $(PROGRAM) $(PG_CONFIG) $(1)/bin/pytest --quiet --tb=short -p no:cacheprovider \
    Tests/Postgres
SQL_VENV := .build/sql

$(SQL_VENV)/installed: Tests/Postgres/requirements.txt | setup-test
	@echo Installing the packages of $^ into $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check -r $^
	touch $@

test-postgres: setup-test build postgres ## test the PostgreSQL extension
	$(call POSTGRES_TESTS,.venv) -m 'not long' --ignore Tests/Postgres/engines

# SQLLOGICTEST=FOLDER adds the files of sqllogictest in that folder.
test-postgres-engines: $(SQL_VENV)/installed .build/tpch/data/queries.json build postgres
	@.ci/packages libpostgresql-jdbc-java
	TPCH_DATA=.build/tpch/data $(call POSTGRES_TESTS,$(SQL_VENV)) -m long -rs

bench-postgres: build postgres ## compare with postgres_fdw and local tables; OPTIONS=--quick
	.ci/sql $(PROGRAM) $(PG_CONFIG) python3 -B Tests/Postgres/bench.py $(OPTIONS)
