#!/usr/bin/env python3
"""Queries and ranges with the generated Python client: client_queries.py FOLDER URL"""
from decimal import Decimal

from client_versioned import fails, kv, same
from martlet_client import models

for number, text in enumerate(['{"c":"air","n":1}', '{"c":"air","n":2}', '{"n":1.5}']):
    kv.put_entry(models.KvWrite(key=f"orders/{number}", value=text))


def query(kind="decimal(3,1)", **members):
    columns = [models.QueryColumn(name="c", type="text"), models.QueryColumn(name="n", type=kind)]
    return kv.run_query(models.TableQuery(prefix="orders/", columns=columns, **members))


total = query(group_by=["c"], aggregates=[models.QueryAggregate(op="sum", column="n")])
same((total.rows, total.scanned), ([{"c": "air", "sum_n": 3}, {"c": None, "sum_n": 1.5}], 3))
where = [models.QueryCondition(column="n", op="in", values=["1", "1.5"])]
page = query(select=["_key"], where=where, limit=1)
same(page.rows, [{"_key": "orders/0"}])
page = query(select=["_key"], where=where, cursor=page.next_cursor)
same((page.rows, page.next_cursor), ([{"_key": "orders/2"}], None))
fails(422, "type_mismatch", query, "int64")
lines = kv.stream_query(prefix="orders/", columns="n:decimal(3,1)", where=["n.gt.1", "n.lt.2"])
same(bytes(lines), b'{"n":1.5}\n')
listed = kv.list_columns(prefix="orders/").columns
same([(each.name, each.type) for each in listed], [("c", "text"), ("n", "decimal(38,1)")])
nested = models.QueryColumn(name="x", path="c.x", type="text")
same(kv.run_query(models.TableQuery(prefix="orders/", columns=[nested])).missing_columns, ["x"])
parts = kv.divide_range(prefix="orders/", count=2).ranges
same((parts[0].start, parts[0].end, parts[1].end), ("orders/", parts[1].start, "orders0"))
for digits in ("9007199254740993", "12345678901234567890.1"):
    kv.put_entry(models.KvWrite(key="orders/0", value=f'{{"n":{digits}}}'))
    same(query("decimal").rows[0]["n"], Decimal(digits))
declared = models.IndexDefinition(
    prefix="orders/", columns=[models.IndexColumn(name="c", type="text")]
)
same(kv.create_index("carrier", declared).name, "carrier")
same(kv.get_index("carrier").prefix, "orders/")
same([each.name for each in kv.list_indexes().indexes], ["carrier"])
same(kv.remove_index("carrier").state, "removing")
print("queries")
