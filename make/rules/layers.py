"""The layout of the project: its folders, its targets, and what they import."""

import re
from collections import Counter
from collections.abc import Iterator

from .source import Check, File, Lexer, Project

TOP = {
    "Package.swift", "Sources", "Tests", "openapi.yaml", "docker", "README.md", "ARCHITECTURE.md",
    "LICENSE", "Makefile", "CHANGELOG.md", "codegen", "docs", "make", ".ci", ".github",
    ".gitignore", ".dockerignore", ".swift-format",
}
#: The targets of each set share a folder, but must not know each other.
APART = [{"Gateways", "Shards"}, {"Raft", "Raw", "Transactions"}, {"Commands", "Placement"}]
#: A change of a key must not compile these targets again, so they do not depend on it at any depth.
SPARED = {"API": {"Shards", "Peers"}, "RegionPlanning": {"API", "Gateways", "Peers"}}
#: These change often, so only the program depends on them, and passes their content down.
EMBEDDED = {"CBuild", "COpenAPI", "CPage"}
#: The folders of Tests that have no counterpart in Sources.
OF_TESTS = {"EndToEnd", "Rules", "Support"}
IMPORT = r"(?m)^ *(?:@?\w+ )*import (?:(?:struct|class|enum|protocol|typealias|func) )?(\w+)"


def section(project: Project, title: str) -> str:
    return project.texts["ARCHITECTURE.md"].partition(f"\n## {title}\n")[2].split("\n## ")[0]


def picture(project: Project) -> dict[str, set[str]]:
    """The boxes in the picture of the folders, each with those that are underneath it."""
    boxes = {
        box[1]: (row, set(range(*box.span())))
        for row, line in enumerate(section(project, "Folders").splitlines())
        for box in re.finditer(r"(?<=[│┤]) +(\w+) +(?=[│├])", line)
    }
    return {
        name: {other for other, (lower, its) in boxes.items() if lower > row and its & columns}
        for name, (row, columns) in boxes.items()
    }


def targets(project: Project) -> dict[str, list[str]]:
    """The targets in Sources, in the order of Package.swift, with their dependencies among them."""
    text = project.texts["Package.swift"].split('in: "Tests')[0]
    lexer, found = Lexer(text), {}
    heads = r'(?:(?<!\.)\blibrary|\bprogram|\.target|\.systemLibrary)\((?=\s*(?:name: )?")'
    for head in re.finditer(heads, File("Package.swift", text).code):
        call = text[head.end() : lexer.read_code(head.end(), is_nested=True)]
        name, *others = re.findall(r'"([\w-]+)"', re.sub(r"\.product\([^)]*\)", "", call))
        found[name] = others
    return {name: [each for each in others if each in found] for name, others in found.items()}


def top_folder(project: Project) -> Iterator[str]:
    for name in sorted({path.split("/")[0] for path in project.texts} - TOP):
        yield f"{name}: Move it into one of the existing folders."


def folders(project: Project) -> Iterator[str]:
    def inside(top: str) -> set[str]:
        return {path.split("/")[1] for path in project.texts if path.startswith(f"{top}/")}

    for name in sorted(inside("Sources") ^ picture(project).keys()):
        yield f"ARCHITECTURE.md: Its picture and the folders of Sources differ in {name}."
    for name in sorted(inside("Tests") - OF_TESTS):
        if name.removesuffix("Tests") not in inside("Sources"):
            yield f"Tests/{name}: Move it into the folder that its subject has in Sources."


def imports(project: Project) -> Iterator[str]:
    underneath = picture(project)
    homes = {file.target: file.folder for file in project.written}
    for file in project.swift_sources:
        allowed = {file.folder, *underneath.get(file.folder or "", ())}
        for name in re.findall(IMPORT, file.code):
            if name in homes and homes[name] not in allowed:
                yield f"{file.path}: {name} is in {homes[name]}, which is not under {file.folder}."
            if any({name, file.target} <= apart for apart in APART):
                yield f"{file.path}: Move what it shares with {name} into a target below both."


def dependencies(project: Project) -> Iterator[str]:
    earlier: set[str] = set()
    for name, needed in targets(project).items():
        code = "\n".join(file.code for file in project.swift_sources if file.target == name)
        imported = re.findall(IMPORT, code)
        for other in needed:
            if other not in earlier:
                yield f"Package.swift: Declare {other} before {name}, which depends on it."
            if other not in imported:
                yield f"Package.swift: {name} declares {other}, and does not import it."
        earlier.add(name)


def recompilation(project: Project) -> Iterator[str]:
    below: dict[str, set[str]] = {}
    for name, needed in targets(project).items():
        below[name] = set(needed).union(*(below.get(other, ()) for other in needed))
        for other in sorted(below[name]):
            if name in SPARED.get(other, ()):
                yield f"Package.swift: {name} depends on {other}. Move what it needs below both."
            if other in EMBEDDED and other in needed and name != "martlet":
                yield f"Package.swift: {name} depends on {other}. Let the program pass it in."


def architecture(project: Project) -> Iterator[str]:
    cells = "".join(re.findall(r"(?m)^\|[^|]*\| (`[^|]*)", section(project, "Targets")))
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


CHECKS: list[Check] = [
    top_folder, folders, imports, dependencies, recompilation, architecture, type_names, leftovers,
]
