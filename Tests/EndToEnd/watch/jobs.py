"""Tells whether a job lives: it holds the lock of the file `alive` meanwhile."""

import fcntl


def is_running(programs):
    path = programs.folder / "alive"
    if not path.exists():
        return False
    with path.open("a") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False
