"""A SQLAlchemy model, and the kinds of changes that Alembic migrates."""

from functools import partial

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql import JSONB

# A part of a table can be used only once, so the model consists of functions that make the parts.
column, index, unique, check, primary = (
    partial(partial, kind)
    for kind in (
        sa.Column,
        sa.Index,
        sa.UniqueConstraint,
        sa.CheckConstraint,
        sa.PrimaryKeyConstraint,
    )
)
PARTS = {
    "id": column("id", sa.Integer, nullable=False),
    "name": column("name", sa.String(20), nullable=False),
    "size": column("size", sa.Integer),
    "price": column("price", sa.Numeric(10, 2), server_default="1"),
    "key": primary("id", name="items_pkey"),
}


def model(table="items", comment=None, **parts):
    """The arguments add and replace parts of the table, or remove them with None."""
    metadata = sa.MetaData()
    sa.Table("sizes", metadata, sa.Column("id", sa.Integer, primary_key=True))
    if table:
        made = [make() for make in {**PARTS, **parts}.values() if make]
        sa.Table(table, metadata, *made, comment=comment)
    return metadata


class Change:
    """`before` and `after` are arguments of `model`.

    `script` has the upgrade and the downgrade of a change that Alembic cannot generate.
    """

    def __init__(self, *script, before=None, **after):
        self.script, self.before, self.after = script, before or {}, after


def new_column(*arguments, **options):
    return Change(new=column("new", *arguments, **options))


def reference(name="size", **options):
    return partial(sa.ForeignKeyConstraint, [name], ["sizes.id"], name="known_size", **options)


def outside_transaction(statement):
    return f"with op.get_context().autocommit_block(): {statement}"


def renaming(statement, old, new):
    return statement.format(old, new), statement.format(new, old)


def batch(statement, recreate="auto"):
    return f"with op.batch_alter_table('items', recreate={recreate!r}) as batch: {statement}"


INDEXED = {"index": index("by_size", "size")}
UNIQUE = {"unique": unique("name", name="one_name")}
CHECKED = {"check": check("size >= 0", name="positive")}
CHECK_SCRIPT = (
    "op.create_check_constraint('positive', 'items', 'size >= 0')",
    "op.drop_constraint('positive', 'items')",
)
KEY_SCRIPT = (
    "op.create_primary_key('items_pkey', 'items', ['id'])",
    "op.drop_constraint('items_pkey', 'items')",
)

CHANGES = {
    "create_table": Change(before={"table": None}, **INDEXED, **UNIQUE, **CHECKED),
    "drop_table": Change(before=INDEXED | UNIQUE | CHECKED, table=None),
    "rename_table": Change(
        *renaming("op.rename_table({!r}, {!r})", "items", "things"), table="things"
    ),
    "table_comment": Change(comment="for sale"),
    "column_comment": Change(size=column("size", sa.Integer, comment="in litres")),
    "add_column": new_column(JSONB),
    "add_column_with_default": new_column(sa.Text, server_default="none"),
    "add_required_column": new_column(sa.Boolean, server_default=sa.false(), nullable=False),
    "add_indexed_column": new_column(sa.Uuid, index=True),
    "add_generated_column": new_column(sa.Integer, sa.Computed("size * 2", persisted=True)),
    "add_identity_column": new_column(sa.Integer, sa.Identity()),
    "drop_column": Change(price=None),
    "drop_indexed_column": Change(before=INDEXED, size=None),
    "rename_column": Change(
        *renaming("op.alter_column('items', {!r}, new_column_name={!r})", "size", "volume"),
        before=INDEXED,
        size=column("volume", sa.Integer),
        index=index("by_size", "volume"),
    ),
    "set_not_null": Change(size=column("size", sa.Integer, nullable=False)),
    "drop_not_null": Change(name=column("name", sa.String(20))),
    "set_default": Change(size=column("size", sa.Integer, server_default="3")),
    "drop_default": Change(price=column("price", sa.Numeric(10, 2))),
    "widen_text": Change(before=UNIQUE, name=column("name", sa.Text, nullable=False), **UNIQUE),
    "widen_key": Change(id=column("id", sa.BigInteger, nullable=False)),
    "widen_decimal": Change(price=column("price", sa.Numeric(14, 4), server_default="1")),
    "convert_type": Change(size=column("size", sa.Float)),
    "convert_with_using": Change(
        "op.alter_column('items', 'size', type_=sa.Boolean, postgresql_using='size > 3')",
        "op.alter_column('items', 'size', type_=sa.Integer, postgresql_using='size::int')",
        size=column("size", sa.Boolean),
    ),
    "add_enum_value": Change(
        "op.execute(\"ALTER TYPE state ADD VALUE 'sold'\")",
        "pass",
        before={"state": column("state", sa.Enum("new", name="state"))},
        state=column("state", sa.Enum("new", "sold", name="state")),
    ),
    "add_index": Change(**INDEXED),
    "add_unique_index": Change(index=index("by_name", "name", "size", unique=True)),
    "add_index_concurrently": Change(
        outside_transaction(
            "op.create_index('by_size', 'items', ['size'], postgresql_concurrently=True)"
        ),
        outside_transaction("op.drop_index('by_size', postgresql_concurrently=True)"),
        **INDEXED,
    ),
    "change_index": Change(before=INDEXED, index=index("by_size", "size", "name", unique=True)),
    "rename_index": Change(
        *renaming("op.execute('ALTER INDEX {} RENAME TO {}')", "by_size", "sized"),
        before=INDEXED,
        index=index("sized", "size"),
    ),
    "drop_index": Change(before=INDEXED),
    "add_unique": Change(**UNIQUE),
    "change_unique": Change(before=UNIQUE, unique=unique("size", "name", name="one_name")),
    "drop_unique": Change(before=UNIQUE),
    "add_check": Change(*CHECK_SCRIPT, **CHECKED),
    "drop_check": Change(*reversed(CHECK_SCRIPT), before=CHECKED),
    "add_primary_key": Change(*KEY_SCRIPT, before={"key": None}),
    "drop_primary_key": Change(*reversed(KEY_SCRIPT), key=None),
    "create_child_table": Change(before={"table": None}, parent=reference(ondelete="SET NULL")),
    "add_foreign_key": Change(parent=reference(deferrable=True, initially="DEFERRED")),
    "add_referring_column": Change(new=column("new", sa.Integer), parent=reference("new")),
    "change_foreign_key": Change(
        before={"parent": reference()}, parent=reference(ondelete="CASCADE", onupdate="RESTRICT")
    ),
    "drop_foreign_key": Change(before={"parent": reference()}),
    "create_sequence": Change(
        "sa.Sequence('tickets').create(op.get_bind())", "sa.Sequence('tickets').drop(op.get_bind())"
    ),
    "insert_rows": Change(
        "op.bulk_insert(sa.table('sizes', sa.column('id')), [{'id': 100}, {'id': 101}])",
        "op.execute('DELETE FROM sizes WHERE id >= 100')",
    ),
    "update_rows": Change(
        "op.execute('UPDATE items SET size = size + 1')",
        "op.execute('UPDATE items SET size = size - 1')",
    ),
    "batch": Change(
        batch("batch.create_index('by_size', ['size']); batch.drop_column('price')"),
        batch("batch.drop_index('by_size'); batch.add_column(sa.Column('price', sa.Integer))"),
        before={"price": column("price", sa.Integer)},
        price=None,
        **INDEXED,
    ),
    "recreate_table": Change(
        batch("batch.create_index('by_size', ['size'])", "always"),
        batch("batch.drop_index('by_size')", "always"),
        before={"id": column("id", sa.Integer, autoincrement=False)},
        id=column("id", sa.Integer, autoincrement=False),
        **INDEXED,
    ),
    "partial_index": Change(index=index("large", "size", postgresql_where=sa.text("size > 3"))),
    "expression_index": Change(index=index("lower_name", sa.text("lower(name)"))),
    "gin_index": Change(new=column("new", JSONB), index=index("g", "new", postgresql_using="gin")),
    "nulls_not_distinct": Change(unique=unique("id", name="u", postgresql_nulls_not_distinct=True)),
}

# PostgreSQL makes these changes, and the extension refuses them.
REFUSED = {
    "deferrable_unique": Change(unique=unique("name", name="one_name", deferrable=True)),
    "exclusion": Change(
        "op.create_exclude_constraint('apart', 'items', ('name', '='), using='btree')", "pass"
    ),
    "check_not_valid": Change(
        "op.create_check_constraint('large', 'items', 'size > 3', postgresql_not_valid=True)",
        "pass",
    ),
}
