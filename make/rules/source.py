"""The project's files, divided into code and comments, so that a rule about calls ignores strings.

The lexer knows Swift's nested comments, raw strings and interpolation, which is close enough for C.
Scripts and SQL are divided line by line, at the mark that begins a comment.
"""

import re
import subprocess
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

LIKE_C = (".swift", ".h", ".c", ".cpp", ".modulemap", ".go", ".ts")
SCRIPTS = (".py", ".sh", ".sql", ".mk")
#: The folders of Sources that are not divided into targets.
UNDIVIDED = ("MartletClient", "Python", "JavaScript", "Page")


class Lexer:
    """Finds the comments and the contents of strings."""

    TOKEN = re.compile(r'//.*|/\*|(#*)("""|")|[()]')

    def __init__(self, text: str) -> None:
        self.text = text
        #: The start and the end of each, in order, and whether it is a comment.
        self.spans: list[tuple[int, int, bool]] = []
        self.read_code(0, is_nested=False)

    def read_code(self, place: int, is_nested: bool) -> int:
        """Returns the end of the code: if it is nested, that of its closing parenthesis."""
        depth = 0
        while token := self.TOKEN.search(self.text, place):
            place = token.end()
            if token[2]:
                place = self.read_string(place, token[1], token[2])
            elif token[0].startswith("/"):
                if token[0] == "/*":
                    place = self.end_of_comment(place)
                self.spans.append((token.start(), place, True))
            else:
                depth += 1 if token[0] == "(" else -1
                if is_nested and depth < 0:
                    return place
        return len(self.text)

    def read_string(self, place: int, pounds: str, quotes: str) -> int:
        line_end = r"|\n" if quotes == '"' else ""
        pattern = re.compile(rf"\\{pounds}(.)|{quotes}{pounds}{line_end}", re.DOTALL)
        start = place
        while token := pattern.search(self.text, place):
            place = token.end()
            if token[1] in (None, "("):
                self.spans.append((start, token.start(), False))
                if token[1] is None:
                    return place
                start = place = self.read_code(place, is_nested=True)
        return len(self.text)

    def end_of_comment(self, place: int) -> int:
        depth = 1
        for mark in re.compile(r"/\*|\*/").finditer(self.text, place):
            depth += 1 if mark[0] == "/*" else -1
            if depth == 0:
                return mark.end()
        return len(self.text)


def blank(text: str) -> str:
    return "\n".join(" " * len(line) for line in text.split("\n"))


def find(pattern: str, text: str) -> Iterator[tuple[int, re.Match[str]]]:
    """The matches, each with the number of its line."""
    for match in re.finditer(pattern, text, re.MULTILINE):
        yield text.count("\n", 0, match.start()) + 1, match


def lines_with(pattern: str, text: str) -> list[int]:
    return [line for line, _ in find(pattern, text)]


class File:
    def __init__(self, path: str, text: str) -> None:
        self.path, self.text = path, text
        self.lines = text.removesuffix("\n").split("\n")
        self.mark = "//" if path.endswith(LIKE_C) else "--" if path.endswith(".sql") else "#"
        self.is_script = self.mark != "//"
        self.is_swift = path.endswith(".swift")
        self.is_source = path.startswith("Sources/")
        folders = path.split("/")[1:-1] if self.is_source else []
        #: `Sources/C/CZlib/shim.h` is in the folder `C`, and belongs to the target `CZlib`. Only
        #: sources have either.
        self.folder = folders[0] if folders else None
        self.target = self.folder if self.folder in UNDIVIDED or len(folders) < 2 else folders[1]
        #: Each has the lines of the text, with everything else blanked out.
        self.code, self.comments = self.divided()

    def divided(self) -> tuple[str, str]:
        if self.is_script:
            # The mark of a comment stands between spaces, unlike those in `$#` and `--flag`.
            marked = re.finditer(rf"(?<!\S){self.mark}(?!\S).*", self.text)
            spans = [(match.start(), match.end(), True) for match in marked]
        else:
            spans = Lexer(self.text).spans
        code, comments, place = [], [], 0
        for start, end, is_comment in [*spans, (len(self.text), len(self.text), False)]:
            before, span = self.text[place:start], self.text[start:end]
            code += [before, blank(span)]
            comments += [blank(before), span if is_comment else blank(span)]
            place = end
        return "".join(code), "".join(comments)

    def is_explained(self, line: int) -> bool:
        """Whether the line has a comment, or follows one."""
        code, comments = (("\n" + text).split("\n") for text in (self.code, self.comments))
        above = "" if code[line - 1].strip() else comments[line - 1]
        return bool((comments[line] + above).strip())


class Project:
    def __init__(self, texts: dict[str, str]) -> None:
        #: The text of every file, by its path from the top.
        self.texts = texts
        self.written = [
            File(path, text)
            for path, text in texts.items()
            if path.endswith(LIKE_C + SCRIPTS) or path.startswith((".ci/", "make/", "Makefile"))
        ]
        self.swift_sources = [file for file in self.written if file.is_source and file.is_swift]

    @staticmethod
    def tracked() -> "Project":
        root = Path(__file__).resolve().parents[2]
        paths = subprocess.check_output([root / "make/tracked"], text=True).splitlines()
        return Project({path: (root / path).read_text("utf-8", "replace") for path in paths})


#: Returns the lines of a file that break it. Its docstring is the message.
Rule = Callable[[File], Iterable[int]]
#: Returns messages about the whole project.
Check = Callable[[Project], Iterable[str]]
