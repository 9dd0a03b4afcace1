# The tests and the benchmark of clusters with more stores than copies, and of Kubernetes manifests.
# MARTLET_BINARY selects another program, and CASE=zone the tests with this word in their name.

.PHONY: test-kubernetes test-scaling bench-scaling

COMPONENT_TESTS += test-kubernetes

test-kubernetes: setup-test $(if $(MARTLET_BINARY),,build)
	.venv/bin/pytest --quiet Tests/Scaling/test_kubernetes.py

test-scaling: setup-test $(if $(MARTLET_BINARY),,build) ## grow, shrink and break real clusters
	.venv/bin/pytest --verbose Tests/Scaling --ignore Tests/Scaling/test_kubernetes.py \
	    $(if $(CASE),-k '$(CASE)')

bench-scaling: $(if $(MARTLET_BINARY),,build) ## measure 3, 6 and 9 stores; OPTIONS=--quick
	@command -v python3 >/dev/null || .ci/packages python3
	PYTHONPATH=Tests/Endurance python3 Tests/Scaling/bench.py $(OPTIONS)
