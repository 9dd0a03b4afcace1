# The benchmarks. They need a machine that does nothing else. Tests/EndToEnd/bench/run.py lists the
# parts and the variables.

.PHONY: bench bench-fill bench-docs bench-commits bench-regions bench-storage setup-mongodb \
    setup-etcd

# Debian has no MongoDB, so it comes from conda-forge unless MONGOD has the path of another.
CONDA_MONGOD := $(CURDIR)/.build/mongodb/bin/mongod
export MONGOD ?= $(CONDA_MONGOD)

ETCD_PARTS := node across distance locks watches backup

# Only these parts need the large tools.
BENCH_TOOLS := $(if $(filter queries,$(or $(PARTS),queries)),setup-tools) \
    $(if $(filter builds,$(or $(PARTS),builds)),build) \
    $(if $(filter sign-in,$(or $(PARTS),sign-in)),setup-test) \
    $(if $(filter sql,$(or $(PARTS),sql)),postgres) \
    $(if $(filter ycsb indexes conditions,$(or $(PARTS),ycsb)),setup-mongodb) \
    $(if $(ETCD),,$(if $(filter $(ETCD_PARTS),$(or $(PARTS),node)),setup-etcd))

setup-mongodb:
	-@[ -x '$(MONGOD)' ] || [ '$(MONGOD)' != '$(CONDA_MONGOD)' ] || \
	    micromamba create --quiet --yes --prefix '$(CURDIR)/.build/mongodb' --override-channels \
	        --channel conda-forge mongodb=8.0

setup-etcd:
	@make/packages python3
	$(SCRIPT)/bench/newest_etcd.py

bench: $(BUILT_PROGRAM) $(BENCH_TOOLS) ## measure all figures of the manual, or only some PARTS
	-@make/packages python3 wrk etcd-server etcd-client redis-server webdis nghttp2-server \
	    nghttp2-client g++ libnghttp2-dev curl openssl
	BENCH_PYTHON=$(PYTHON_VENV)/bin/python BENCH_SANDBOX='env $(SANDBOX)' \
	    $(SCRIPT)/bench/run.py $(PARTS)

bench-fill: $(BUILT_PROGRAM) setup-mongodb ## write the rows of PARTS=ycsb in advance
	@make/packages python3 g++
	PYTHONPATH=$(SUITES):$(SUITES)/bench python3 -B $(SUITES)/bench/mongodb/ycsb.py fill

bench-docs: ## write the results of make bench into the manual
	$(SCRIPT)/bench/publish.py

bench-commits: $(BUILT_PROGRAM) ## examine large transactions and lost coordinators
	@make/packages python3 wrk
	$(SCRIPT)/bench/commits.py

bench-regions: $(BUILT_PROGRAM) ## examine splits, and up to 10,000 regions
	@make/packages python3 wrk
	$(SCRIPT)/bench/regions.py

bench-storage: $(BUILT_PROGRAM) ## examine loads, long scans and history, beside EARLIER programs
	@make/packages python3
	$(SCRIPT)/bench/storage.py $(EARLIER)
