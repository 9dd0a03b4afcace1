"""References between code and documents. A name that is gone sends a reader nowhere."""

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import PurePath

from .shape import TYPE
from .source import Check, Project, find

BUGS = "docs/dev/bugs-of-other-systems.md"


class CodeNames:
    """What a document may name in backticks: `File.function`, `Type`, and paths."""

    def __init__(self, project: Project) -> None:
        paths = [PurePath(path) for path in project.texts]
        self.paths = {str(each) for path in paths for each in (path, *path.parents)}
        self.names = {part for path in paths for part in path.parts}
        # Two targets may have a file of the same name.
        self.code: dict[str, str] = defaultdict(str)
        for file in project.swift_sources:
            self.code[PurePath(file.path).stem] += file.code
            self.names.update(re.findall(TYPE + r"(\w+)", file.code))

    def lack(self, name: str) -> bool:
        if re.fullmatch(r"[\w+]+\.swift", name):
            return name not in self.names
        if member := re.fullmatch(r"([A-Z][\w+]*)\.([a-z]\w*)", name):
            file, own = member.groups()
            return not re.search(rf"func {own}[(<]|var {own}:|case {own}", self.code[file])
        if re.match(r"(?:Sources|Tests|docs|docker|codegen|make|\.ci)/", name):
            return name.rstrip("/") not in self.paths
        is_type = re.fullmatch(r"[A-Z][a-z]+[A-Z0-9]\w*(?:\+\w+)?", name) is not None
        return is_type and self.names.isdisjoint([name, f"{name}.swift"])


def named_code(project: Project) -> Iterator[str]:
    names = CodeNames(project)
    for path, text in project.texts.items():
        if path.startswith(("ARCHITECTURE.md", "docs/dev/")):
            for line, name in find(r"`([^`\n]+)`", text):
                if names.lack(name[1]):
                    yield f"{path}:{line}: The code has no {name[1]}."


def named_documents(project: Project) -> Iterator[str]:
    for file in project.written:
        if ".md" in file.comments:
            for line, name in find(r"[\w./-]+\.md\b", file.comments):
                if name[0] not in project.texts:
                    yield f"{file.path}:{line}: There is no {name[0]}."


def named_bugs(project: Project) -> Iterator[str]:
    listed = re.findall(r"\n\| (\d+) \|", project.texts[BUGS])
    for file in project.written:
        # In SQL and in the Python package, a row is a row of a table.
        if file.is_source and not file.is_script:
            for line, rows in find(r"\brows? (\d+(?:, \d+)*(?: (?:and|to) \d+)?)", file.comments):
                for number in re.findall(r"\d+", rows[1]):
                    if number not in listed:
                        yield f"{file.path}:{line}: {BUGS} has no row {number}."


CHECKS: list[Check] = [named_code, named_documents, named_bugs]
