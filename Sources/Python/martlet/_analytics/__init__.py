"""Reads JSON values as tables at one version, for Spark, DuckDB and Polars.

The engines' adapters know only `query.Source`. They import pyarrow and their engine, and are
themselves imported on first use, so that the client needs neither.
"""

from typing import Final

#: The timeout of a job's requests, in seconds. It covers elections and slow disks.
JOB_TIMEOUT_SECONDS: Final = 120
