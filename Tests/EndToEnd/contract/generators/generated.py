"""Generates clients with the settings in codegen/, and runs this folder's programs with them."""

import importlib.resources
import shutil
from pathlib import Path

from tools import DESCRIPTION, installed, script, succeed, system

HERE = Path(__file__).parent
FILES = "apis,models,supportingFiles,apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"


def generate(language, client, *options):
    command = [installed("openapi-generator-cli"), "generate", "--input-spec", DESCRIPTION]
    command += ["--config", f"codegen/{language}.yaml", "--output", client]
    return succeed(*command, *(options or ["--global-property", FILES])).stdout


def run_python(client, file, url):
    return succeed(*script(HERE / file, client, url), PYTHONPATH=HERE.parents[1]).stdout


def run_go(client, file, url):
    # The client needs only the standard library, so nothing may be downloaded.
    offline = {"HOME": client.parent, "GOPROXY": "off", "GOTOOLCHAIN": "local"}
    return succeed(system("go", "golang-go"), "run", file, url, cwd=client, **offline).stdout


def run_java(client, name, *urls):
    """It is compiled against the generator's own archive, which contains the JSON library."""
    archive = importlib.resources.files("openapi_generator_cli") / "openapi-generator.jar"
    javac, java = (system(tool, "default-jdk-headless") for tool in ("javac", "java"))
    classes, sources = client / "classes", f"{client}/src/main/java:{HERE}/java"
    path = ["-cp", f"{classes}:{archive}"]
    options = ["-nowarn", "-proc:none", "-implicit:class", "-d", classes, *path]
    apis = client.glob("src/main/**/api/*.java")
    succeed(javac, *options, "-sourcepath", sources, *apis, HERE / f"java/{name}.java")
    # Before Java 18, this is the character set of a container without a locale.
    return succeed(java, "-Dfile.encoding=US-ASCII", *path, name, *urls).stdout


def run_typescript(client, name, url):
    if not (client / "dist").exists():
        shutil.copytree(HERE / "typescript", client / "src", dirs_exist_ok=True)
        compiler = system("tsc", "node-typescript")
        succeed(compiler, "--noEmitOnError", cwd=client, PATH="/usr/bin:/bin")
    return succeed(system("node", "nodejs"), f"dist/{name}.js", url, cwd=client).stdout
