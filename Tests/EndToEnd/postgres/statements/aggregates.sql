-- Filters and aggregates that the nodes evaluate, in unusual places and with unusual values.
CREATE TABLE t (id int PRIMARY KEY, g int, big bigint, price numeric(38,2), name text,
    p information_schema.cardinal_number);
SELECT count(*), count(g), sum(g), avg(price), min(big) FROM t;
SELECT g, count(*) FROM t GROUP BY g;
INSERT INTO t SELECT i, nullif(i % 4, 3), 9223372036854775807 - i, 9e35 + i / 8.0, 'n' || i % 3, i
    FROM generate_series(1, 12) i;
SELECT sum(big), avg(big), sum(p), max(p), min((-id)::oid), min(g::oid) FROM t;
SELECT sum(price), avg(price), max(price) FROM t;
SELECT sum(price), avg(price), max(price) FROM t WHERE p = 3;
SELECT g FROM t GROUP BY g ORDER BY g;
SELECT 1 FROM t WHERE g = 1;
SELECT 1 FROM t GROUP BY g;
SELECT 1 FROM t HAVING count(*) > 11;
SELECT count(*) FROM t HAVING count(*) > 12;
SELECT g + 1, sum(id) * 2 FROM t GROUP BY g ORDER BY max(id) DESC LIMIT 3;
SELECT g % 2, count(*) FROM t GROUP BY 1 ORDER BY 1;
SELECT g FROM t GROUP BY g HAVING sum(DISTINCT p) > 15 ORDER BY 1;
SELECT g FROM t GROUP BY g HAVING sum(p) > (SELECT sum(x.id) FROM t x WHERE x.g = t.g) - g
    ORDER BY 1;
SELECT g, name, count(*), grouping(g) FROM t GROUP BY ROLLUP (g, name) ORDER BY 1, 2, 4;
SELECT g, grouping(g) FROM t GROUP BY g ORDER BY 1;
SELECT g, rank() OVER (ORDER BY sum(id)), generate_series(1, count(g) / 2) FROM t GROUP BY g
    ORDER BY 1, 3;
SELECT id, name, count(*) FROM t WHERE g = 1 GROUP BY id ORDER BY id;
SELECT name COLLATE "POSIX", count(*) FROM t GROUP BY 1 ORDER BY 1;
SELECT DISTINCT count(*) FROM t GROUP BY g;
SELECT * FROM (SELECT g, sum(id) FROM t GROUP BY g) a
    JOIN (SELECT g, min(id) FROM t WHERE name <> 'n0' GROUP BY g) b USING (g) ORDER BY 1;
SELECT count(*) FROM (SELECT id FROM t WHERE g = 1 UNION ALL SELECT id FROM t WHERE g = 2) u;

SELECT count(*) FROM t WHERE g = ANY (NULL);
SELECT count(*) FROM t WHERE g = ANY ('{}');
SELECT count(*) FROM t WHERE g = ANY ('{{1,NULL},{2,2}}');
SELECT count(*) FROM t WHERE g <> ANY ('{1,2}');
SELECT count(*) FROM t WHERE g <> ALL ('{1,NULL}');
SELECT count(*) FROM t WHERE g < ANY ('{1,2}');
SELECT count(*) FROM t WHERE g = ANY (ARRAY(SELECT generate_series(2, 20000)));
SELECT count(*) FROM t WHERE name = repeat('n', 2000000);
SELECT count(*) FROM t WHERE name LIKE 'n\1%';
SELECT count(*) FROM t WHERE name NOT LIKE 'n1%';

SET plan_cache_mode = force_generic_plan;
PREPARE totals(int, text[]) AS
    SELECT g, count(*), sum(id) FROM t WHERE g <= $1 AND name = ANY ($2) GROUP BY g ORDER BY g;
EXECUTE totals(1, '{n0,n1}');
EXECUTE totals(NULL, '{n0}');
EXECUTE totals(2, NULL);
BEGIN;
DECLARE before CURSOR FOR SELECT g, sum(id) FROM t GROUP BY g ORDER BY g;
DELETE FROM t WHERE g = 0;
EXECUTE totals(1, '{n0,n1}');
FETCH ALL before;
ROLLBACK;

-- A large table is asked again for each outer row. For NULL, PostgreSQL aggregates by itself.
INSERT INTO t (id, g, p) SELECT i, i % 7, 1 FROM generate_series(13, 1100) i;
ANALYZE t;
SELECT v, (SELECT sum(id) FROM t WHERE g = v GROUP BY g), (SELECT count(*) FROM t WHERE g < v)
    FROM unnest('{1,NULL,2,9,NULL,1}'::int[]) v;
SELECT v, s.* FROM unnest('{1,NULL,3}'::int[]) v,
    LATERAL (SELECT g, max(id) FROM t WHERE g < v GROUP BY g) s ORDER BY 1, 2;
UPDATE t SET p = (SELECT count(*) FROM t WHERE g = 5) WHERE id = 1 RETURNING p;
