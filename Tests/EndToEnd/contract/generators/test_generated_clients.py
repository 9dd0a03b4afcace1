"""Clients that are generated with the settings in codegen/ call a real node."""

import pytest
from generated import HERE, generate, run_go, run_java, run_python, run_typescript
from harness.tracked import tracked


def test_every_language_of_the_settings_is_tested_here():
    languages = sorted(path.stem for path in tracked("codegen/*.yaml"))
    assert languages == ["go", "java", "python", "swift6", "typescript-fetch"]


@pytest.mark.tools
def test_the_settings_for_swift_are_taken(tmp_path):
    """Debian has no Swift 6, so this client is only generated."""
    said = generate("swift6", tmp_path / "client", "--dry-run")
    assert "Generating with dryRun=true" in said and "ERROR" not in said


@pytest.mark.tools
def test_every_operation_with_hostile_keys(recorded, start, generated):
    client = generated("python")
    with recorded("--enable-failpoints", every_operation=True) as url:

        def last_line(name):
            return run_python(client, name, url).splitlines()[-1]

        assert last_line("client.py").endswith("service")
        assert last_line("client_versioned.py").endswith("undo")
        for part in ("regions", "backups", "queries", "matching", "spelling", "open"):
            assert last_line(f"client_{part}.py") == part
        start("--join", url)
        assert last_line("client_placement.py") == "placement"
        # This comes last, because requests need a token afterwards.
        assert last_line("client_tokens.py") == "tokens"


@pytest.mark.tools
def test_a_transfer_in_java(recorded, generated):
    with recorded() as url:
        assert run_java(generated("java"), "Transfer", url) == "transferred\n"


@pytest.mark.tools
def test_a_transfer_in_go(recorded, generated, tmp_path):
    misspelt = tmp_path / "misspelt.go"
    misspelt.write_text((HERE / "go/transfer.go").read_text().replace("Compare:", "Compares:"))
    with recorded() as url:
        assert run_go(generated("go"), HERE / "go/transfer.go", url) == "transferred\n"
        with pytest.raises(AssertionError, match="unknown field '?Compares"):
            run_go(generated("go"), misspelt, url)


@pytest.mark.tools
def test_a_transfer_in_typescript(recorded, generated):
    with recorded() as url:
        assert run_typescript(generated("typescript-fetch"), "transfer", url) == "transferred\n"
