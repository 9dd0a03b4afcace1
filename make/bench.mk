# The benchmarks. They need a machine that does nothing else. OPTIONS=--quick shortens most of them.

.PHONY: bench bench-docs bench-commits bench-regions bench-watch bench-access bench-backup \
    bench-scaling bench-queries bench-postgres

bench: $(BUILT_PROGRAM) ## compare with etcd, Redis and nghttpd; ROUNDS=5 SECONDS=2
	-@make/packages python3 wrk etcd-server redis-server webdis nghttp2-server nghttp2-client
	$(SCRIPT)/bench/run.py $(PARTS)

bench-docs: ## write the results of the last make bench into the manual
	$(SCRIPT)/bench/publish.py

bench-commits: $(BUILT_PROGRAM) ## measure large transactions and lost coordinators
	@make/packages python3 wrk
	$(SCRIPT)/bench/commits.py

bench-regions: $(BUILT_PROGRAM) ## measure splits, and up to 10,000 regions
	@make/packages python3 wrk
	$(SCRIPT)/bench/regions.py

bench-watch: $(BUILT_PROGRAM) ## compare watches with those of etcd
	@make/packages python3 etcd-server g++ libnghttp2-dev
	$(SCRIPT)/bench/watches.py $(OPTIONS)

bench-access: $(BUILT_PROGRAM) ## measure the cost of tokens
	@make/packages python3 etcd-server wrk
	$(SCRIPT)/bench/tokens.py $(OPTIONS)

bench-backup: $(BUILT_PROGRAM) ## compare backups with those of etcd
	@make/packages python3 etcd-server etcd-client
	$(SCRIPT)/backup/bench.py $(OPTIONS)

bench-scaling: $(BUILT_PROGRAM) ## measure 3, 6 and 9 stores
	@make/packages python3
	$(SCRIPT)/scaling/bench.py $(OPTIONS)

bench-queries: setup-tools $(BUILT_PROGRAM) ## measure queries, DuckDB and Spark
	PYTHONPATH=$(SUITES) $(PYTHON_VENV)/bin/python $(SUITES)/package/bench_queries.py $(OPTIONS)

bench-postgres: $(BUILT_PROGRAM) postgres ## compare with postgres_fdw and local tables
	$(SANDBOX) env $(SCRIPT)/postgres/bench.py $(OPTIONS)
