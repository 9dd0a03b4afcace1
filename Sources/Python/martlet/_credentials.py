"""The `Authorization` header of a client. No message contains a secret."""

from __future__ import annotations

import os
import re
from typing import Final

#: The longest secret that a node accepts.
SECRET_BYTES_MAX: Final = 256


def authorization_of(
    token: str | None, token_file: str | os.PathLike[str] | None, authorization: str | None
) -> str | None:
    if sum(given is not None for given in (token, token_file, authorization)) > 1:
        raise ValueError("Give only one of token, token_file and authorization.")
    if authorization is not None:
        return authorization
    if token is not None:
        return _bearer(token, "token")
    path = os.environ.get("MARTLET_TOKEN_FILE") or None if token_file is None else token_file
    if path is None:
        return None
    if re.match("mlt_[0-9a-f]{16}", os.fspath(path)):
        raise ValueError("A secret is given in place of a file's name. Use token=.")
    with open(path, encoding="latin-1") as file:
        return _bearer(file.read(4 * SECRET_BYTES_MAX), f"The file {os.fspath(path)!r}")


def _bearer(text: str, source: str) -> str:
    if not re.fullmatch(f"[!-~]{{1,{SECRET_BYTES_MAX}}}", secret := text.strip()):
        raise ValueError(
            f"{source} must contain a secret and nothing else, as martlet token create prints it."
        )
    return f"Bearer {secret}"
