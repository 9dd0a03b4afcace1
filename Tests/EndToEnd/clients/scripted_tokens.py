"""The token of a case: its file, and the secret that the scripted nodes accept.

A secret names its owner, as `ID-NUMBER` or `ID-SUBJECT-NUMBER`.
"""

from pathlib import Path


class Tokens:
    def __init__(self, file: Path, secret: str) -> None:
        self.file = file
        #: The secrets of the requests that have taken a step of a script.
        self.used: list[str] = []
        self.replace(secret)

    def replace(self, secret: str, undecided: int = 0) -> None:
        self.valid, self.undecided = secret, undecided
        draft = self.file.with_suffix(".new")
        draft.write_text(f"{secret}\n")
        draft.replace(self.file)

    def description(self) -> dict[str, str]:
        """The response to `GET /v1/token`."""
        return dict(zip(("id", "subject"), self.valid.split("-")[:-1], strict=False))
