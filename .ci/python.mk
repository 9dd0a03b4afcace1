# The tests of the Python package and of the recipes. They have their own virtual environment.

.PHONY: test-python

PYTHON_VENV := .build/python
PYTEST = MARTLET_PROGRAM=$(PROGRAM) $(PYTHON_VENV)/bin/python -m pytest Tests/Python -q --tb=short

$(PYTHON_VENV)/installed: Tests/Python/requirements.txt | setup-test
	@echo Installing the tools of the Python tests into $(PYTHON_VENV)
	python3 -m venv $(PYTHON_VENV)
	$(PYTHON_VENV)/bin/pip install --quiet --disable-pip-version-check -r $<
	touch $@

test: test-python

test-python: $(PYTHON_VENV)/installed build ## test the Python package and the recipes
	$(PYTEST) -m 'not long'
