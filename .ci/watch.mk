# The tests of watches and locks with real nodes, and the benchmark of watches.

.PHONY: test-watch test-watch-long bench-watch

TEST_PACKAGES += nginx-light

COMPONENT_TESTS += test-watch

WATCH_PYTEST = MARTLET_PROGRAM=$(PROGRAM) .venv/bin/pytest Tests/Watch -q --tb=short

test-watch: setup-test build ## test watches and locks with curl, nginx and the commands
	$(WATCH_PYTEST) -m 'not long'

test-watch-long: setup-test build ## the same with Chromium, more failures, moves and 20,000 watches
	$(WATCH_PYTEST) -m long

bench-watch: $(if $(MARTLET_BINARY),,build) ## compare watches with those of etcd; OPTIONS=--quick
	@.ci/packages python3 etcd-server g++ libnghttp2-dev
	python3 Tests/Bench/watches.py $(OPTIONS)
