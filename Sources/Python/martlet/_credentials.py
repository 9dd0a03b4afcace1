"""The `Authorization` header of a client. No message contains a secret."""

from __future__ import annotations

import functools
import hashlib
import os
import re
import time
import warnings
from collections.abc import Callable
from typing import Any, Final, Literal, TypeVar, cast

#: The longest secret that a node accepts.
SECRET_BYTES_MAX: Final = 256
#: How long a client waits for a new secret in its file after the old one has become invalid.
#: `martlet token rotate` writes the file once the stores have confirmed, which takes up to 5.
ROTATION_SECONDS: Final = 6

_Initializer = TypeVar("_Initializer", bound=Callable[..., None])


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
        token: str | None,
        token_file: str | os.PathLike[str] | Literal[False] | None,
        authorization: str | None,
    ) -> Credentials:
        path = None if token_file is False else token_file
        if sum(given is not None for given in (token, path, authorization)) > 1:
            raise ValueError("Give only one of token, token_file and authorization.")
        if authorization is not None:
            return Credentials(authorization)
        if token is not None:
            return Credentials(_bearer(token, "token"))
        path = os.environ.get("MARTLET_TOKEN_FILE") or None if token_file is None else path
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


def warning_of_missing_secret(initialize: _Initializer) -> _Initializer:
    """Warns if a secret that is given as `None`, such as a visitor's, becomes that of the process.

    `None` is also the default, so it cannot be refused, and only a wrapper sees that it was given.
    """

    @functools.wraps(initialize)
    def checked(*arguments: Any, **options: Any) -> None:
        names = options.keys() & {"token", "authorization"}
        is_missing = names and all(options.get(name) is None for name in (*names, "token_file"))
        if is_missing and os.environ.get("MARTLET_TOKEN_FILE"):
            warnings.warn(
                "The given secret is None, so this client has the rights of MARTLET_TOKEN_FILE. "
                "Add token_file=False to send no token, or omit the argument to use that file.",
                stacklevel=2,
            )
        initialize(*arguments, **options)

    return cast(_Initializer, checked)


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
