# The benchmarks. They need a machine that does nothing else. Tests/EndToEnd/bench/run.py lists the
# parts and the variables.

.PHONY: bench bench-docs bench-commits bench-regions

# Only these two parts need the large tools.
BENCH_TOOLS := $(if $(filter queries,$(or $(PARTS),queries)),setup-tools) \
    $(if $(filter sql,$(or $(PARTS),sql)),postgres)

bench: $(BUILT_PROGRAM) $(BENCH_TOOLS) ## measure all figures of the manual, or only some PARTS
	-@make/packages python3 wrk etcd-server etcd-client redis-server webdis nghttp2-server \
	    nghttp2-client g++ libnghttp2-dev curl openssl
	BENCH_PYTHON=$(PYTHON_VENV)/bin/python BENCH_SANDBOX='env $(SANDBOX)' \
	    $(SCRIPT)/bench/run.py $(PARTS)

bench-docs: ## write the results of make bench into the manual
	$(SCRIPT)/bench/publish.py

bench-commits: $(BUILT_PROGRAM) ## examine large transactions and lost coordinators
	@make/packages python3 wrk
	$(SCRIPT)/bench/commits.py

bench-regions: $(BUILT_PROGRAM) ## examine splits, and up to 10,000 regions
	@make/packages python3 wrk
	$(SCRIPT)/bench/regions.py
