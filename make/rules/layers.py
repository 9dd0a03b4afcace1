"""The layout of the project: its top folder, its targets, and what they import."""

import re
from collections import Counter
from collections.abc import Iterator

from .source import Check, File, Lexer, Project

TOP = {
    "Package.swift", "Sources", "Tests", "openapi.yaml", "docker", "README.md", "ARCHITECTURE.md",
    "LICENSE", "Makefile", "CHANGELOG.md", "codegen", "docs", "make", ".ci", ".github",
    ".gitignore", ".swift-format",
}
#: A target may depend only on the layers below its own.
LAYERS = [
    "martlet martlet-sim",
    "Runtime Simulation ClientCommands",
    "Peers ClientCore LoadGenerator",
    "Node RocksStorage HTTP",
    "Gateways Shards",
    "Messages",
    "API Injection",
    "Coordination",
    "Commands Placement",
    "Replication",
    "Raw Transactions Raft SQLSession MartletClient",
    "Storage Telemetry Rows Settings Terminal HTTPCore Sealing",
    "Failpoints",
    "Base",
    "CRocksDB CNghttp2 COpenSSL CZlib CSimdjson CMalloc CHugePages CArguments CRocksExtras CBuild "
    "COpenAPI CPage CReaper CCurl CProfiler CSealing",
]


def targets(project: Project) -> dict[str, list[str]]:
    """The targets of Package.swift apart from tests, each with its dependencies among them."""
    text = project.texts["Package.swift"]
    lexer, found = Lexer(text), {}
    heads = r'(?:\blibrary|\.target|\.executableTarget|\.systemLibrary)\((?=\s*(?:name: )?")'
    for head in re.finditer(heads, File("Package.swift", text).code):
        call = text[head.end() : lexer.read_code(head.end(), is_nested=True)]
        if 'path: "Tests/' not in call:
            name, *others = re.findall(r'"([\w-]+)"', re.sub(r"\.product\([^)]*\)", "", call))
            found[name] = others
    return {name: [each for each in others if each in found] for name, others in found.items()}


def top_folder(project: Project) -> Iterator[str]:
    for name in sorted({path.split("/")[0] for path in project.texts} - TOP):
        yield f"{name}: Move it into one of the existing folders."


def dependencies(project: Project) -> Iterator[str]:
    depths = {name: depth for depth, layer in enumerate(LAYERS) for name in layer.split()}
    for name, needed in targets(project).items():
        if name not in depths:
            yield f"Package.swift: Give {name} a layer in make/rules/layers.py."
            continue
        code = "\n".join(file.code for file in project.swift_sources if file.target == name)
        imported = re.findall(r"(?m)^(?:@?\w+ )*import (\w+)", code)
        for other in needed:
            if depths.get(other, len(LAYERS)) <= depths[name]:
                yield f"Package.swift: {name} depends on {other}, which is not below it."
            if other not in imported:
                yield f"Package.swift: {name} declares {other}, and does not import it."


def architecture(project: Project) -> Iterator[str]:
    section = project.texts["ARCHITECTURE.md"].split("\n## Targets\n")[-1].split("\n## ")[0]
    cells = "".join(re.findall(r"(?m)^\| (`[^|]*)", section))
    named, declared = Counter(re.findall("`([^`]+)`", cells)), Counter(list(targets(project)))
    for name in (named - declared) + (declared - named):
        yield f"ARCHITECTURE.md: Its targets and those of Package.swift differ in {name}."


def type_names(project: Project) -> Iterator[str]:
    pattern = r"(?m)^(?!.*import)(?:\w+ )*(?:struct|enum|class|protocol) (\w+)"
    code = "\n".join(file.code for file in project.swift_sources)
    for name, count in Counter(re.findall(pattern, code)).items():
        if count > 1:
            yield f"Sources: {count} types are named {name}. A name has one meaning."


def leftovers(project: Project) -> Iterator[str]:
    for path, text in project.texts.items():
        if re.search(r"(?m)^(?:<{7}|>{7}) ", text):
            yield f"{path}: Finish the merge."
        if path.endswith("/Placeholder.swift"):
            yield f"{path}: Remove this file."


CHECKS: list[Check] = [top_folder, dependencies, architecture, type_names, leftovers]
