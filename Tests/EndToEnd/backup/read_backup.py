"""Reads a backup of format 1 without Martlet, as docs/reference/backup-format.md describes it."""

import base64
import json
import zlib


def member(line, name):
    encoded = line.get(f"{name}_base64")
    return line[name].encode() if encoded is None else base64.b64decode(encoded)


def read_backup(lines, earlier=None):
    """Returns {(space, key): value}. An incremental file needs the result of the one before it."""
    values, checksum, space, is_complete = {}, 0, None, False
    for number, text in enumerate(lines, 1):
        line = json.loads(text)
        if is_complete or not text.endswith(b"\n") or (number == 1) != ("martlet_backup" in line):
            raise ValueError(f"line {number} is out of place")
        if line.get("martlet_backup", 1) != 1 or int(line.get("crc32", "0"), 16) != (
            checksum if "crc32" in line else 0
        ):
            raise ValueError(f"line {number} has another format or a wrong checksum")
        checksum = zlib.crc32(text, checksum)
        space = line.get("space", space)
        is_complete = line.get("complete", False)
        if "key" in line or "key_base64" in line:
            key = (space, member(line, "key"))
            values[key] = earlier[key] if line.get("unchanged") else member(line, "value")
    if not is_complete:
        raise ValueError("the file is cut")
    return values
