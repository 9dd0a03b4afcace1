"""Reads JSON values as tables at one version, for Spark, DuckDB and Polars.

The engines' adapters know only `query.Source`. They import pyarrow and their engine, and are
themselves imported on first use, so that the client needs neither.
"""
