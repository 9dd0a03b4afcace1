"""SQL sessions through libpq, which comes with the server, and requests to a node."""

import ctypes
import os
import re
import select
import subprocess
from pathlib import Path

from harness import patience, send, until

# Seconds after which a wait counts as a hang. No passing test waits for them.
PATIENCE = patience(600)
# The major version of the servers.
VERSION = int(re.search(rb"\d+", subprocess.check_output(["pg_config", "--version"]))[0])
LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
REFRESH = "CALL martlet.refresh(current_schema)"
STATEMENTS = Path(__file__).with_name("statements")

libpq = ctypes.CDLL("libpq.so.5")
POINTER, TEXT, NUMBER = ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int
NoticeHandler = ctypes.CFUNCTYPE(None, POINTER, TEXT)
for name, (result, *arguments) in {
    "PQconnectdb": (POINTER, TEXT),
    "PQerrorMessage": (TEXT, POINTER),
    "PQsetNoticeProcessor": (POINTER, POINTER, NoticeHandler, POINTER),
    "PQsendQuery": (NUMBER, POINTER, TEXT),
    "PQsendQueryParams": (NUMBER, POINTER, TEXT, NUMBER, *[POINTER] * 4, NUMBER),
    "PQenterPipelineMode": (NUMBER, POINTER),
    "PQexitPipelineMode": (NUMBER, POINTER),
    "PQsendFlushRequest": (NUMBER, POINTER),
    "PQpipelineSync": (NUMBER, POINTER),
    "PQflush": (NUMBER, POINTER),
    "PQsocket": (NUMBER, POINTER),
    "PQbackendPID": (NUMBER, POINTER),
    "PQisBusy": (NUMBER, POINTER),
    "PQconsumeInput": (NUMBER, POINTER),
    "PQgetResult": (POINTER, POINTER),
    "PQresultErrorMessage": (TEXT, POINTER),
    "PQresultErrorField": (TEXT, POINTER, NUMBER),
    "PQntuples": (NUMBER, POINTER),
    "PQnfields": (NUMBER, POINTER),
    "PQgetisnull": (NUMBER, POINTER, NUMBER, NUMBER),
    "PQgetvalue": (TEXT, POINTER, NUMBER, NUMBER),
    "PQclear": (None, POINTER),
    "PQfinish": (None, POINTER),
}.items():
    getattr(libpq, name).restype, getattr(libpq, name).argtypes = result, arguments


class SQLError(Exception):
    def __init__(self, result):
        super().__init__(libpq.PQresultErrorMessage(result).decode())
        self.state, self.hint = (
            (libpq.PQresultErrorField(result, ord(field)) or b"").decode() for field in "CH"
        )


class Session:
    """Values are returned as text, and NULL as None."""

    def __init__(self, host=None, port=None, database=None):
        self.notices = []
        self.host = host or os.environ["PGHOST"]
        address = f"host={self.host} port={port or os.environ['PGPORT']}"
        address += f" dbname={database}" if database else ""
        self._connection = libpq.PQconnectdb(f"{address} client_encoding=UTF8".encode())
        self._handler = NoticeHandler(lambda _, text: self.notices.append(text.decode()))
        libpq.PQsetNoticeProcessor(self._connection, self._handler, None)
        self.pid = libpq.PQbackendPID(self._connection)
        assert self.pid, libpq.PQerrorMessage(self._connection)
        self.run(f"SET martlet.timeout = '{PATIENCE // 2}s'")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        libpq.PQfinish(self._connection)

    def attach(self, schema, urls):
        self.run(f"CALL martlet.attach({literal(schema)}, {literal(urls)})")
        self.run(f"SET search_path = {identifier(schema)}")

    def send(self, statement):
        is_sent = libpq.PQsendQuery(self._connection, statement.encode())
        assert is_sent, libpq.PQerrorMessage(self._connection)

    def run_in_pipeline(self, statement):
        """Its transaction stays open, without BEGIN, until `end_pipeline`."""
        assert libpq.PQenterPipelineMode(self._connection)
        assert libpq.PQsendQueryParams(self._connection, statement.encode(), 0, *[None] * 4, 0)
        assert libpq.PQsendFlushRequest(self._connection) and not libpq.PQflush(self._connection)
        return self.receive()

    def end_pipeline(self):
        """The outcome of its commit."""
        assert libpq.PQpipelineSync(self._connection)
        outcome = self.outcome()
        # The end of the pipeline is a result of its own after an error.
        self.receive()
        assert libpq.PQexitPipelineMode(self._connection)
        return outcome

    def receive(self):
        """The rows of the last statement that was sent."""
        rows, errors = [], []
        while result := self._next_result():
            if libpq.PQresultErrorMessage(result):
                errors.append(SQLError(result))
            rows = [_row(result, number) for number in range(libpq.PQntuples(result))]
            libpq.PQclear(result)
        if errors:
            raise errors[0]
        return rows

    def run(self, statement):
        self.send(statement)
        return self.receive()

    def value(self, statement):
        ((value,),) = self.run(statement)
        return value

    def error(self, statement=None):
        """The error of a statement that has to fail, by default of the one that was sent."""
        if statement:
            self.send(statement)
        try:
            rows = self.receive()
        except SQLError as error:
            return error
        raise AssertionError(f"{statement} has succeeded with {rows}")

    def has_result(self, seconds=0.002):
        if libpq.PQisBusy(self._connection):
            select.select([libpq.PQsocket(self._connection)], [], [], seconds)
            libpq.PQconsumeInput(self._connection)
        return not libpq.PQisBusy(self._connection)

    def is_waiting(self, node=None):
        """Whether it waits for a lock in its server, or in the cluster of a node."""
        with Session(self.host) as observer:
            ((blockers, event),) = observer.run(
                f"SELECT pg_blocking_pids(pid), wait_event FROM pg_stat_get_activity({self.pid})"
            )
        is_queued = event == "tuple" and any("waits_for" in each for each in holders(node))
        return blockers != "{}" or is_queued

    def blocks(self, other, statement, node=None):
        """Sends a statement in another session. Returns whether it waits for a lock."""
        other.send(statement)
        until(lambda: other.has_result(0.02) or other.is_waiting(node))
        return not other.has_result()

    def outcome(self, statement=None):
        """The rows or the SQLSTATE of a statement, by default of the one that was sent."""
        try:
            return self.run(statement) if statement else self.receive()
        except SQLError as error:
            return error.state

    def _next_result(self):
        while libpq.PQisBusy(self._connection):
            readable, _, _ = select.select([libpq.PQsocket(self._connection)], [], [], PATIENCE)
            assert readable, "the statement hangs"
            if not libpq.PQconsumeInput(self._connection):
                break
        return libpq.PQgetResult(self._connection)


def _row(result, number):
    return tuple(
        None
        if libpq.PQgetisnull(result, number, column)
        else libpq.PQgetvalue(result, number, column).decode()
        for column in range(libpq.PQnfields(result))
    )


def psql(script, schema, *options):
    settings = f"-c search_path={schema} -c martlet.timeout={PATIENCE // 2}s"
    return subprocess.run(
        ["psql", "-X", *options],
        input=script,
        env={**os.environ, "PGOPTIONS": settings, "PGCLIENTENCODING": "UTF8"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        timeout=PATIENCE,
        check=True,
    ).stdout


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def identifier(name):
    return '"' + name.replace('"', '""') + '"'


def request(method, path, body=None, headers=None):
    """Sends a request to the node of the sandbox."""
    return send(os.environ["MARTLET_URL"], method, path, body, headers)


def holders(node=None):
    """The open transactions that have or await a lock, by default in the node of the sandbox."""
    listing = node.get("/v1/locks") if node else request("GET", "/v1/locks").json()
    return listing["open_transactions"]
