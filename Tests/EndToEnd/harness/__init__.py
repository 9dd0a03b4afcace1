"""Starts real nodes on loopback for tests and benchmarks. It needs only the standard library.

    with Cluster(stores=4, replicas=3, tokens=True) as cluster:
        cluster.split("m", "kv")
        cluster[3].succeed("PUT", "/v1/kv/a", b"1")

MARTLET_PROGRAM names the program, and MARTLET_PATIENCE multiplies every wait and timeout.
"""

from .client import Client, Response, encode, send, target
from .cluster import Cluster
from .node import CORES, LOOPS, SMALL, Node, without_overridden
from .ports import free_port, refusing_address
from .programs import Programs
from .regions import is_system, voters
from .settings import (
    MIB,
    PROGRAM,
    ROOT,
    SEED,
    WAIT_SECONDS,
    Failure,
    clean_environment,
    environment,
    guarantee,
    patience,
    require,
    require_program,
    verdict,
)
from .waiting import until

__all__ = [
    "CORES", "LOOPS", "MIB", "PROGRAM", "ROOT", "SEED", "SMALL", "WAIT_SECONDS", "Client",
    "Cluster", "Failure", "Node", "Programs", "Response", "clean_environment", "encode",
    "environment", "free_port", "guarantee", "is_system", "patience", "refusing_address", "require",
    "require_program", "send", "target", "until", "verdict", "voters", "without_overridden",
]  # fmt: skip
