"""Importing this module makes Alembic ignore the directions of indexes in attached schemas.

Martlet does not store directions, so Alembic would replace a descending index in every revision.
"""

# mypy: disable-error-code="import-not-found", allow-subclassing-any
from __future__ import annotations

import re
from typing import Any, Final

from alembic.ddl.postgresql import PostgresqlImpl
from sqlalchemy import Index, text

from .sqlalchemy import attached_tables

_DIRECTION: Final = re.compile(r"(\s+(ASC|DESC))?(\s+NULLS\s+(FIRST|LAST))?\s*$", re.IGNORECASE)


class IndexComparison(PostgresqlImpl):
    # Alembic uses the newest class that names a dialect.
    __dialect__ = "postgresql"

    def compare_indexes(self, metadata_index: Index, reflected_index: Index) -> Any:
        result = super().compare_indexes(metadata_index, reflected_index)
        if not result.is_different or not self._is_attached(reflected_index):
            return result
        # An index of texts, unlike one of columns, does not add itself to the model's table.
        columns = [
            text(_DIRECTION.sub("", self._compile_element(each)).replace(":", r"\:"))
            for each in metadata_index.expressions
        ]
        ascending = Index(
            metadata_index.name, *columns, unique=metadata_index.unique, **metadata_index.kwargs
        )
        return super().compare_indexes(ascending, reflected_index)

    def _is_attached(self, index: Index) -> bool:
        if self.connection is None or index.table is None:
            return False
        return index.table.name in attached_tables(self.connection, index.table.schema)
