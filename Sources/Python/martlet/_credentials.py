"""The `Authorization` header of a client. No message contains a secret."""

from __future__ import annotations

import hashlib
import os
import re
import time
from typing import Final

#: The longest secret that a node accepts.
SECRET_BYTES_MAX: Final = 256
#: How long a client waits for a new secret in its file after the old one has become invalid.
#: `martlet token rotate` writes the file once the stores have confirmed, which takes up to 5.
ROTATION_SECONDS: Final = 6


class Credentials:
    def __init__(self, header: str | None, path: str | None = None) -> None:
        # A line end would begin another field.
        if header is not None and not (header.isascii() and header.isprintable()):
            raise ValueError("authorization must be printable ASCII. Remove any line end.")
        self.header = header
        #: The file that the secret comes from.
        self.path = path
        self.has_changed = False
        self._accepted: str | None = None
        self._refused_at: float | None = None

    @staticmethod
    def of(
        token: str | None, token_file: str | os.PathLike[str] | None, authorization: str | None
    ) -> Credentials:
        if sum(given is not None for given in (token, token_file, authorization)) > 1:
            raise ValueError("Give only one of token, token_file and authorization.")
        if authorization is not None:
            return Credentials(authorization)
        if token is not None:
            return Credentials(_bearer(token, "token"))
        path = os.environ.get("MARTLET_TOKEN_FILE") or None if token_file is None else token_file
        if path is None:
            return Credentials(None)
        if re.match("mlt_[0-9a-f]{16}", os.fspath(path)):
            raise ValueError("A secret is given in place of a file's name. Use token=.")
        return Credentials(_read(os.fspath(path)), os.path.abspath(path))

    def note_accepted(self, header: str | None) -> None:
        self._accepted, self._refused_at = header, None

    def note_refused(self, header: str | None) -> bool:
        """Returns whether the file may be about to get a new secret."""
        if self._accepted != header:
            return False
        refused_at = self._refused_at = self._refused_at or time.monotonic()
        return time.monotonic() - refused_at < ROTATION_SECONDS

    def read_again(self) -> None:
        """Raises `OSError` or `ValueError` if the file has no secret."""
        if self.path is not None and (header := _read(self.path)) != self.header:
            self.has_changed = True
            self.header = header


def digest_of(header: str | None) -> str:
    return hashlib.sha256((header or "").encode()).hexdigest()


def _read(path: str) -> str:
    with open(path, encoding="latin-1") as file:
        return _bearer(file.read(4 * SECRET_BYTES_MAX), f"The file {path!r}")


def _bearer(text: str, source: str) -> str:
    if not re.fullmatch(f"[!-~]{{1,{SECRET_BYTES_MAX}}}", secret := text.strip()):
        raise ValueError(
            f"{source} must contain a secret and nothing else, as martlet token create prints it."
        )
    return f"Bearer {secret}"
