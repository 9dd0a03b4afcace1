"""Clients that are generated with the settings in codegen/ call a real node."""

import importlib.resources
import shutil

import pytest
from harness.tracked import tracked
from tools import DESCRIPTION, HERE, installed, script, succeed, system

FILES = "apis,models,supportingFiles,apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"


def generate(language, client, *options):
    command = [installed("openapi-generator-cli"), "generate", "--input-spec", DESCRIPTION]
    command += ["--config", f"codegen/{language}.yaml", "--output", client]
    return succeed(*command, *(options or ["--global-property", FILES])).stdout


@pytest.fixture
def client(tmp_path):
    return tmp_path / "client"


def test_every_language_of_the_settings_is_tested_here():
    languages = sorted(path.stem for path in tracked("codegen/*.yaml"))
    assert languages == ["go", "java", "python", "swift6", "typescript-fetch"]


@pytest.mark.tools
def test_the_settings_for_swift_are_taken(client):
    """Debian has no Swift 6, so this client is only generated."""
    said = generate("swift6", client, "--dry-run")
    assert "Generating with dryRun=true" in said and "ERROR" not in said


@pytest.mark.tools
def test_every_operation_with_hostile_keys(recorded, start, client):
    generate("python", client)
    with recorded("--enable-failpoints", every_operation=True) as url:

        def last_line(name):
            said = succeed(*script(name, client, url), PYTHONPATH=HERE.parent).stdout
            return said.splitlines()[-1]

        assert last_line("client.py").endswith("service")
        assert last_line("client_versioned.py").endswith("undo")
        for part in ("regions", "backups", "queries", "spelling", "open"):
            assert last_line(f"client_{part}.py") == part
        start("--join", url)
        assert last_line("client_placement.py") == "placement"
        # This comes last, because requests need a token afterwards.
        assert last_line("client_tokens.py") == "tokens"


@pytest.mark.tools
def test_a_transfer_in_java(recorded, client, tmp_path):
    """It is compiled against the generator's own archive, which contains the JSON library."""
    generate("java", client)
    archive = importlib.resources.files("openapi_generator_cli") / "openapi-generator.jar"
    javac, java = (system(name, "default-jdk-headless") for name in ("javac", "java"))
    classes, sources = tmp_path / "classes", f"{client}/src/main/java:{HERE}/java"
    options = ["-nowarn", "-proc:none", "-implicit:class", "-d", classes, "-cp", archive]
    succeed(javac, *options, "-sourcepath", sources, HERE / "java/Transfer.java")
    with recorded() as url:
        done = succeed(java, "-cp", f"{classes}:{archive}", "Transfer", url)
        assert done.stdout == "transferred\n"


@pytest.mark.tools
def test_a_transfer_in_go(recorded, client, tmp_path):
    generate("go", client)
    # The client needs only the standard library, so nothing may be downloaded.
    offline = {"HOME": tmp_path, "GOPROXY": "off", "GOTOOLCHAIN": "local"}
    with recorded() as url:
        command = [system("go", "golang-go"), "run", HERE / "go/transfer.go", url]
        assert succeed(*command, cwd=client, **offline).stdout == "transferred\n"
    misspelt = tmp_path / "misspelt.go"
    misspelt.write_text((HERE / "go/transfer.go").read_text().replace("Compare:", "Compares:"))
    with pytest.raises(AssertionError, match="unknown field '?Compares"):
        succeed(command[0], "build", misspelt, cwd=client, **offline)


@pytest.mark.tools
def test_a_transfer_in_typescript(recorded, client):
    generate("typescript-fetch", client)
    shutil.copy(HERE / "typescript/transfer.ts", client / "src")
    succeed(system("tsc", "node-typescript"), cwd=client, PATH="/usr/bin:/bin")
    with recorded() as url:
        done = succeed(system("node", "nodejs"), "dist/transfer.js", url, cwd=client)
        assert done.stdout == "transferred\n"
