"""The lengths of things, the beginning of a file, and the names of types."""

import re
from collections.abc import Iterator

from .source import File, Rule, lines_with

TYPE = r"\b(?:struct|class|enum|actor|protocol|typealias) +"
FUNCTION = re.compile(r"\bfunc +[^ (<]|(?<!\.)\b(?:init|deinit|subscript) *[?(<{]")


def line_length(file: File) -> list[int]:
    """A line has at most 100 columns."""
    return [number for number, line in enumerate(file.lines, 1) if len(line) > 100]


def file_length(file: File) -> list[int]:
    """A file has at most 400 lines."""
    return [len(file.lines)] if len(file.lines) > 400 else []


def function_length(file: File) -> Iterator[int]:
    """A function has at most 70 lines."""
    if not file.is_swift:
        return
    # A declaration that meets a closing brace or a blank line first has no body.
    declared = None
    # For each open brace, the line of the function whose body it begins.
    braces: list[int | None] = []
    for number, (line, code) in enumerate(zip(file.lines, file.code.split("\n"), strict=False), 1):
        if not line.strip():
            declared = None
        elif FUNCTION.search(code):
            declared = number
        for brace in re.findall("[{}]", code):
            if brace == "{":
                braces.append(declared)
            elif braces and (first := braces.pop()) and number - first >= 70:
                yield first
            declared = None


def opening_comment(file: File) -> list[int]:
    """A file begins with a comment that says what it is; in Swift sources, with ///."""
    openings = ["/// " if file.is_swift and file.is_source else file.mark]
    if file.path.endswith(".py"):
        openings.append('"""')
    return [] if file.text.startswith(tuple(openings)) or file.path.endswith(".modulemap") else [1]


def type_like_module(file: File) -> list[int]:
    """A type with the name of its module hides that module. Rename it."""
    return lines_with(rf"{TYPE}{file.target}\b", file.code) if file.target else []


RULES: list[Rule] = [line_length, file_length, function_length, opening_comment, type_like_module]
