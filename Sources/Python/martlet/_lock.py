"""A lock for all machines: a key with an expiry, which a thread of its holder renews.

The holder counts the time to live from before it sent the request, and the node from the write.
So the holder considers the lock lost before another client can take it.
"""

from __future__ import annotations

import logging
import math
import os
import threading
import time
import uuid
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from . import _supervisor
from ._errors import LockLost, LockTimeout, MartletError
from ._operations import Compare, Delete, Get, Put, Touch
from ._supervisor import now
from ._transport import jitter
from ._values import Data, Entry, show, to_bytes, to_integer
from ._watch import WAIT_SECONDS_MAX

if TYPE_CHECKING:
    from ._client import Client

#: The holder relies on this share of the time to live. The rest covers clocks of different speed,
#: and the time to end a command.
VALID_SHARE: Final = 0.9
#: The pause between renewals, and the timeout of each, as a share of the time to live.
RENEWAL_SHARE: Final = 0.25
#: The pause after a failed renewal, and the mean pause between two checks of a lock if the nodes
#: cannot wait for its change, in seconds.
POLL_SECONDS: Final = 0.1
#: The timeout of a wait for a change, in seconds. After a failure the lock is simply read again.
WATCH_TIMEOUT_SECONDS: Final = 1
#: A version is the cluster's time in milliseconds, followed by a counter of so many bits.
COUNTER_BITS: Final = 18

_log = logging.getLogger("martlet")


class Lock:
    """The result of `Client.lock`, for one `with` statement. It is not reentrant.

    Entering raises `LockTimeout` if the lock stays taken. Leaving raises `LockLost` if it was
    lost meanwhile, unless the block raises an exception of its own.
    """

    #: The fencing token: the version at which the lock was taken. Each later holder's is higher.
    token: int

    def __init__(self, client: Client, key: Data, ttl: int, wait: float) -> None:
        if to_integer(ttl, "ttl") < 1 or not wait >= 0:
            raise ValueError("ttl must be at least 1 second, and wait must not be negative.")
        self.key = to_bytes(key, "key")
        self._owner = str(uuid.uuid4())
        #: True in a `txn` only while this lock is held.
        self.condition = Compare(self.key, value=self._owner)
        self._client = client
        self._ttl = ttl
        self._wait = wait
        self._valid_until = 0.0
        self._is_used = False
        self._has_ended = threading.Event()
        self._renewer = threading.Thread(target=self._renew, name="martlet lock", daemon=True)

    @property
    def is_held(self) -> bool:
        """Whether the lock is held, as far as the last renewal shows. It sends no request."""
        return now() < self._valid_until

    def __enter__(self) -> Lock:
        if self._is_used:
            raise RuntimeError("A Lock serves one with statement. Call Client.lock again.")
        self._is_used = True
        deadline = time.monotonic() + self._wait
        while True:
            # Waiting clients only read, because the cluster records each write's outcome for a day.
            state = self._client.txn(then=[Get(self.key)])
            holder = state.results[0]
            if holder is None and self._take():
                break
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                raise LockTimeout(
                    f"Another client holds the lock {show(self.key)}. "
                    "Try again later, or give a longer wait=."
                )
            if holder is not None and not self._await_change(holder, state.version, remaining):
                time.sleep(min(remaining, jitter.uniform(0.5, 1.5) * POLL_SECONDS))
        self._renewer.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        was_held = self.is_held
        self._has_ended.set()
        self._renewer.join()
        self._valid_until = 0.0
        try:
            was_held &= self._brief_client().txn([self.condition], [Delete(self.key)]).succeeded
        except MartletError as error:
            # The work is done and was protected, so an exception would only cause its repetition.
            _log.warning("The lock %s was not released, and expires: %s", show(self.key), error)
        if not was_held and kind is None:
            raise self._lost()

    def run(
        self,
        command: Sequence[str],
        *,
        input: bytes | None = None,
        env: Mapping[str, str] | None = None,
    ) -> int:
        """Runs a command while the lock is held, and returns its exit status as a shell does.

        The command and its process group are killed when the lock is lost, which raises
        `LockLost`, and also if this process is killed or stopped. No shell is involved.
        `input` becomes the standard input, and `env` is added to the environment.
        """
        if isinstance(command, (str, bytes)) or not command:
            raise TypeError('command must be a list of words, such as ["ls", "-l"].')
        variables = {**os.environ, **(env or {})}
        status = _supervisor.run(command, input, variables, lambda: self._valid_until)
        if status is None:
            raise self._lost()
        return status

    def _await_change(self, holder: Entry, version: int, remaining: float) -> bool:
        """Returns False if no node has waited: for less than a second, or as an older program."""
        wait = int(min(remaining, WAIT_SECONDS_MAX))
        if holder.expires_at is not None:
            # The event of an expiry may be seconds late.
            life = holder.expires_at.timestamp() - (version >> COUNTER_BITS) / 1000
            wait = min(wait, max(1, math.ceil(life)))
        if wait == 0:
            return False
        client = self._client.with_timeout(WATCH_TIMEOUT_SECONDS)
        try:
            client.watch(key=self.key, since=version, keys_only=True).poll(wait)
        except MartletError as error:
            _log.debug("The lock %s cannot be watched: %s", show(self.key), error)
            return False
        return True

    def _take(self) -> bool:
        began = now()
        put = Put(self.key, self._owner, ttl=self._ttl)
        taken = self._client.txn([Compare(self.key, exists=False)], [put])
        if not taken:
            return False
        self.token = taken.version
        self._valid_until = began + self._ttl * VALID_SHARE
        # History without the renewal: (1) the lock is taken, but the response is lost; (2) the
        # lock expires, and another client takes it; (3) the repetition reports the old success.
        is_late = now() - began > self._ttl * RENEWAL_SHARE
        return self._extend(self._client) if is_late else True

    def _extend(self, client: Client) -> bool:
        began = now()
        is_own = client.txn([self.condition], [Touch(self.key, ttl=self._ttl)]).succeeded
        self._valid_until = began + self._ttl * VALID_SHARE if is_own else 0.0
        return self.is_held

    def _renew(self) -> None:
        client = self._brief_client()
        pause = self._ttl * RENEWAL_SHARE
        while not self._has_ended.wait(pause) and self.is_held:
            try:
                self._extend(client)
                pause = self._ttl * RENEWAL_SHARE
            except MartletError as error:
                _log.warning("The lock %s was not renewed: %s", show(self.key), error)
                pause = POLL_SECONDS

    def _brief_client(self) -> Client:
        return self._client.with_timeout(min(self._client.timeout, self._ttl * RENEWAL_SHARE))

    def _lost(self) -> LockLost:
        return LockLost(
            f"The lock {show(self.key)} was deleted or not renewed in time, so another client "
            "may hold it. Check the work that it protected."
        )
