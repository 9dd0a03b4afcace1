# The tests of tokens with real nodes, and their benchmark.

.PHONY: test-access test-access-long bench-access

COMPONENT_TESTS += test-access

ACCESS_PYTEST = MARTLET_PROGRAM=$(PROGRAM) .venv/bin/pytest Tests/Access -q --tb=short

test-access: setup-test build ## test every operation and the commands with tokens
	$(ACCESS_PYTEST) -m 'not long'

test-access-long: setup-test build ## the same with the page, Prometheus, and a node that is cut off
	$(ACCESS_PYTEST) -m long

bench-access: $(if $(MARTLET_BINARY),,build) ## measure the cost of tokens; OPTIONS=--quick
	@.ci/packages python3 etcd-server wrk
	python3 Tests/Bench/tokens.py $(OPTIONS)
