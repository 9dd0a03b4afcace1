# The tests and the benchmark of backups and restores, with real nodes.
# MARTLET_BINARY selects another program, and CASE=prefix the tests with this word in their name.

.PHONY: test-backup test-backup-faults bench-backup

COMPONENT_TESTS += test-backup

test-backup: setup-test $(if $(MARTLET_BINARY),,build)
	.venv/bin/pytest --quiet Tests/Backup --ignore Tests/Backup/test_faults.py

test-backup-faults: setup-test $(if $(MARTLET_BINARY),,build) ## back up and restore while nodes die
	.venv/bin/pytest --verbose Tests/Backup/test_faults.py $(if $(CASE),-k '$(CASE)')

bench-backup: $(if $(MARTLET_BINARY),,build) ## measure beside etcd; OPTIONS=--quick
	@.ci/packages python3 etcd-server etcd-client
	PYTHONPATH=Tests/Endurance:Tests/Scaling python3 Tests/Backup/bench.py $(OPTIONS)
