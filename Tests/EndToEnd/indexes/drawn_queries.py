"""Draws skewed tables, indexes and queries, and spells them for Martlet and for SQLite."""

import itertools
import random
from dataclasses import dataclass, replace
from typing import NamedTuple

TYPES = {
    "email": "text",
    "owner": "int64",
    "state": "text",
    "city": "text",
    "created": "int64",
    "score": "float64",
    "deleted": "int64",
}
#: SQLite has the elements of the list in a table of their own, whose primary key is their index.
TYPES_WITH_LIST = TYPES | {"tags": "json"}
COMPARISONS = {"eq": "=", "ne": "<>", "lt": "<", "le": "<=", "gt": ">", "ge": ">="}


class Column(NamedTuple):
    """A column of an index or of an order."""

    name: str
    is_descending: bool

    def __str__(self):
        return self.name + " DESC" * self.is_descending


class Condition(NamedTuple):
    name: str
    op: str
    constants: tuple = ()

    def fields(self):
        fields, texts = {"column": self.name, "op": self.op}, list(map(str, self.constants))
        if self.op == "in":
            return fields | {"values": texts}
        return fields | ({"value": texts[0]} if texts else {})

    def __str__(self):
        literals = ", ".join(map(repr, self.constants))
        if self.op in COMPARISONS:
            return f"{self.name} {COMPARISONS[self.op]} {literals}"
        if self.op == "contains":
            return f"number IN (SELECT number FROM tags WHERE tag = {literals})"
        if self.op == "prefix":
            return f"{self.name} GLOB '{self.constants[0]}*'"
        tests = {"in": f"IN ({literals})", "is_null": "IS NULL", "not_null": "IS NOT NULL"}
        return f"{self.name} {tests[self.op]}"


@dataclass(frozen=True)
class Index:
    name: str
    columns: tuple[Column, ...]
    is_unique: bool

    def definition(self):
        columns = [
            {"name": name, "type": TYPES_WITH_LIST[name], "descending": is_descending}
            for name, is_descending in self.columns
        ]
        return {"prefix": "r/", "columns": columns, "unique": self.is_unique}

    def __str__(self):
        columns = ", ".join(map(str, self.columns))
        return f"CREATE {'UNIQUE ' * self.is_unique}INDEX {self.name} ON r ({columns})"


@dataclass(frozen=True)
class Query:
    where: tuple[Condition, ...] = ()
    where_any: tuple[Condition, ...] = ()
    order: tuple[Column, ...] = ()
    limit: int | None = None
    #: The function and its column. A count of all rows has no column.
    aggregate: tuple[str, str | None] | None = None

    @property
    def selected(self):
        return ["_key", *(name for name, _ in self.order)]

    @property
    def is_in_key_order(self):
        return not self.order and not self.aggregate

    def body(self):
        body = {
            "prefix": "r/",
            "columns": [{"name": name, "type": kind} for name, kind in TYPES_WITH_LIST.items()],
            "where": [each.fields() for each in self.where],
            "where_any": [each.fields() for each in self.where_any],
            "order_by": [{"column": name, "descending": way} for name, way in self.order],
        }
        if self.aggregate:
            body["aggregates"] = [dict(zip(("op", "column"), self.aggregate, strict=True))]
        else:
            body["select"] = self.selected
        return {name: value for name, value in body.items() if value}

    def sql(self, *first_terms):
        """NULL comes last and ties ascend by key, as in Martlet."""
        terms = [*first_terms, *map(str, self.where)]
        if self.where_any:
            terms.append(f"({' OR '.join(map(str, self.where_any))})")
        source = "FROM r" + f" WHERE {' AND '.join(terms)}" * bool(terms)
        if self.aggregate:
            return f"SELECT {self.aggregate[0]}({self.aggregate[1] or '*'}) {source}"
        order = ", ".join([*(f"{column} NULLS LAST" for column in self.order), "number"])
        limit = f" LIMIT {self.limit}" if self.limit else ""
        return f"SELECT {', '.join(self.selected)} {source} ORDER BY {order}{limit}"


def draw_rows(draw, count):
    """Some values fill most rows, and most values are rare. `created` grows with the key."""

    def skewed(values, power):
        weights = [rank**-power for rank in range(1, len(values) + 1)]
        return draw.choices(draw.sample(values, len(values)), weights, k=count)

    def with_nulls(values, *shares):
        share = draw.choice(shares)
        return [None if draw.random() < share else value for value in values]

    ties = draw.choice([1, 4])
    columns = {
        "email": with_nulls([f"u{n:05}" for n in draw.sample(range(count), count)], 0.001, 0.1),
        "owner": with_nulls(skewed(range(count // 10), draw.choice([0.7, 1.1])), 0, 0.002),
        "state": with_nulls(skewed(["new", "paid", "sent", "done", "lost"], 4), 0, 0.001),
        "city": with_nulls(skewed([f"c{n}" for n in range(300)], 1.3), 0.002, 0.2),
        "created": [number // ties for number in range(count)],
        "score": with_nulls([draw.randint(-9999, 9999) / 4 for _ in range(count)], 0.001, 0.3),
        "deleted": with_nulls([draw.randrange(1000) for _ in range(count)], 0.998, 0.9),
    }
    return [dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True)]


def draw_tags(draw: random.Random, count: int) -> list[list[str]]:
    """Each row has a tag of nearly all rows, one of a tenth of them, and a rare one."""
    return [
        [
            "public" if draw.random() < 0.95 else "private",
            f"topic{draw.randrange(10)}",
            f"rare{draw.randrange(count // 10)}",
        ]
        for _ in range(count)
    ]


def draw_indexes(draw):
    """The names are in a random order, because they break ties between plans."""
    indexes = []
    for number in draw.sample(range(10), draw.randint(2, 4)):
        names = draw.sample(list(TYPES), draw.choice([1, 1, 2, 2, 3]))
        columns = tuple(Column(name, draw.random() < 0.3) for name in names)
        indexes.append(Index(f"i{number}", columns, names == ["email"] and draw.random() < 0.7))
    return indexes


class Queries:
    """Most queries resemble an index, because SQLite would scan for nearly all others."""

    def __init__(self, draw, rows):
        self.draw, self.rows = draw, rows
        self.values = {name: sorted({row[name] for row in rows} - {None}) for name in TYPES}

    def next(self, indexes):
        draw = self.draw
        # The constants of one row make it likely that the conditions have a result together.
        row, columns = draw.choice(self.rows), draw.choice(indexes).columns
        others = [Column(name, draw.random() < 0.5) for name in draw.sample(list(TYPES), 3)]
        if draw.random() < 0.1:
            columns = columns[1:] or others[:2]
        fixed = draw.randint(0, len(columns))
        where = [self.equality(name, row) for name, _ in columns[:fixed]]
        rest = list(columns[fixed:])
        others = [each for each in others if each.name not in dict(columns)]
        if rest[1:] and draw.random() < 0.15:
            where.append(self.among(rest.pop(0).name))
        if rest and draw.random() < 0.4:
            where += self.bounds(rest[0].name)
        if others and draw.random() < 0.25:
            name = others[0].name
            where += draw.choice([[self.equality(name, row)], self.bounds(name)])
            if draw.random() < 0.3:
                rest.insert(0, others.pop(0))
        where_any = []
        if draw.random() < 0.15:
            where = where[: draw.randint(0, 1)]
            names = [index.columns[0].name for index in indexes] + [draw.choice(list(TYPES))]
            for name in draw.choices(names, k=draw.randint(2, 3)):
                where_any.append(self.equality(name, draw.choice(self.rows)))
        query = Query(tuple(where), tuple(where_any), **self.result(rest, others))
        # For rows in the order of their keys, SQLite would not use an index with this condition.
        if query.is_in_key_order and where[-1:] == [Condition("deleted", "not_null")]:
            return replace(query, limit=None, aggregate=("count", None))
        return query

    def with_tags(self, tags: list[list[str]]) -> Query:
        """Names two or three tags of a row in any order, or two rare ones as alternatives."""
        draw = self.draw
        own, other = (
            [Condition("tags", "contains", (tag,)) for tag in row] for row in draw.sample(tags, 2)
        )
        result = self.result([], [Column("score", draw.random() < 0.5)])
        if draw.random() < 0.2:
            return Query((own[0],), (own[-1], other[-1]), **result)
        return Query(tuple(draw.sample(own, draw.randint(2, 3))), **result)

    def result(self, rest, others):
        draw, columns = self.draw, rest + others
        kind = draw.choice(["rows", "rows", "count", "extreme", "sorted", "sorted", "sorted"])
        if kind == "rows" or not columns:
            return {"limit": draw.choice([None, None, 1, 20])}
        if kind == "count":
            return {"aggregate": ("count", draw.choice([None, None, columns[0].name]))}
        if kind == "extreme":
            return {"aggregate": (draw.choice(["min", "max"]), columns[0].name)}
        order = columns[: draw.choice([len(rest) or 1, len(rest) or 1, 1, 2])]
        flips = draw.choice([[False], [False], [False], [True], [False, True]])
        pairs = zip(order, itertools.cycle(flips))
        order = tuple(Column(name, way != flip) for (name, way), flip in pairs)
        return {"order": order, "limit": draw.choice([1, 3, 5, 20, 50])}

    def equality(self, name, row):
        draw, values = self.draw, self.values[name]
        value = row[name] if draw.random() < 0.6 else draw.choice(values)
        if value is None or draw.random() < 0.07:
            return Condition(name, "is_null")
        if draw.random() < 0.2:
            return self.among(name, value)
        return Condition(name, "eq", (value,))

    def among(self, name, *known):
        """A constant may be repeated."""
        drawn = self.draw.choices(self.values[name], k=self.draw.randint(2, 4) - len(known))
        return Condition(name, "in", (*known, *drawn))

    def bounds(self, name):
        """Most bounds leave few values."""
        draw, values = self.draw, self.values[name]
        if name == "deleted" and draw.random() < 0.5:
            return [Condition(name, "not_null")]
        width = min(draw.choice([1, 5, 30, 1000]), len(values) - 1)
        first = draw.randrange(len(values) - width)

        def compared(place, *ops):
            return Condition(name, draw.choice(ops), (values[place],))

        choices = [
            [compared(width, "lt", "le")],
            [compared(-width, "gt", "ge")],
            [compared(first, "gt", "ge"), compared(first + width, "lt", "le")],
            [draw.choice([Condition(name, "not_null"), compared(first, "ne")])],
        ]
        if TYPES[name] == "text":
            choices.append([Condition(name, "prefix", (values[first][:-1],))])
        return draw.choice(choices)
