# The tests of the Python package, of the recipes, and of Spark, DuckDB and Polars. They have their
# own virtual environments.

.PHONY: test-python test-python-engines bench-queries

PYTHON_VENV := .build/python
TPCH_VENV := .build/tpch
PYTEST = MARTLET_PROGRAM=$(PROGRAM) $(PYTHON_VENV)/bin/python -m pytest Tests/Python -q --tb=short

$(PYTHON_VENV)/installed: Tests/Python/requirements.txt
$(TPCH_VENV)/installed: Tests/Python/requirements-tpch.txt
$(PYTHON_VENV)/installed $(TPCH_VENV)/installed: | setup-test
	@echo Installing the packages of $^ into $(@D)
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check -r $^
	touch $@

$(TPCH_VENV)/data/queries.json: Tests/Python/generate_tpch.py $(TPCH_VENV)/installed
	$(TPCH_VENV)/bin/python $< $(@D)

# The longest suite begins first.
COMPONENT_TESTS := test-python $(COMPONENT_TESTS)
test-engines: test-python-engines

# The linters check the package without the engines, so mypy checks it here with their types.
test-python: $(PYTHON_VENV)/installed build ## test the Python package, the recipes and the engines
	.venv/bin/mypy --strict --python-executable $(PYTHON_VENV)/bin/python \
	    --cache-dir $(PYTHON_VENV)/mypy Sources/Python/martlet
	$(PYTEST) -m 'not long'

test-python-engines: $(PYTHON_VENV)/installed $(TPCH_VENV)/data/queries.json build
	TPCH_DATA=$(TPCH_VENV)/data $(PYTEST) -m long

bench-queries: $(PYTHON_VENV)/installed build ## measure queries, DuckDB and Spark; OPTIONS=--quick
	MARTLET_PROGRAM=$(PROGRAM) $(PYTHON_VENV)/bin/python Tests/Python/bench_queries.py $(OPTIONS)
