-- Cursors, prepared statements, procedures, views and statements that meet their own writes.
CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE, s text);
INSERT INTO t SELECT i, i FROM generate_series(1, 5) i;
INSERT INTO t SELECT id + 5, v + 5 FROM t;
UPDATE t SET s = 'once' || coalesce(s, '') FROM generate_series(1, 3) WHERE id = 1;
INSERT INTO t VALUES (1, 1), (1, 1) ON CONFLICT (id) DO UPDATE SET s = 'twice';
INSERT INTO t VALUES (20, 20), (20, 21), (21, 20) ON CONFLICT DO NOTHING RETURNING id;
WITH gone AS (DELETE FROM t WHERE id > 8 RETURNING *) INSERT INTO t SELECT -id, -v FROM gone;
WITH changed AS (UPDATE t SET s = 'new' WHERE id = 2 RETURNING s) SELECT t.s, changed.s
    FROM t, changed WHERE id = 2;
DELETE FROM t USING t AS u WHERE t.id = u.v + 7;
BEGIN;
DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT id FROM t ORDER BY id;
FETCH 2 FROM c;
DELETE FROM t WHERE id < 2;
FETCH 2 FROM c;
FETCH BACKWARD 3 FROM c;
COMMIT;
FETCH ALL FROM c;
CLOSE c;
SET plan_cache_mode = force_generic_plan;
PREPARE p(int) AS SELECT id FROM t WHERE v = $1;
EXECUTE p(3);
EXECUTE p(NULL);
ALTER TABLE t DROP CONSTRAINT t_v_key;
EXECUTE p(3);
DO $$ BEGIN
    FOR i IN 1..8 LOOP
        BEGIN
            INSERT INTO t VALUES (i + 100, i), (i, i);
        EXCEPTION WHEN unique_violation THEN UPDATE t SET v = v * 10 WHERE id = i;
        END;
        IF i % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF;
    END LOOP;
END $$;
DO $$ DECLARE r record; BEGIN
    FOR r IN SELECT id FROM t LOOP UPDATE t SET s = r.id WHERE id = r.id; COMMIT; END LOOP;
END $$;
CREATE FUNCTION total() RETURNS bigint LANGUAGE sql VOLATILE AS 'SELECT count(*) FROM t';
INSERT INTO t SELECT i, total() FROM generate_series(200, 202) i RETURNING v;
BEGIN;
SAVEPOINT a;
TRUNCATE t;
CREATE UNIQUE INDEX ON t (v);
INSERT INTO t VALUES (1, 1);
ROLLBACK TO a;
UPDATE t SET v = 20 WHERE id = 3;
COMMIT;
CREATE VIEW small AS SELECT * FROM t WHERE v < 10 WITH CHECK OPTION;
INSERT INTO small VALUES (300, 300);
UPDATE small SET v = v - 1;
DROP TABLE t;
DROP VIEW small;
BEGIN READ ONLY;
DELETE FROM t;
ROLLBACK;
COMMENT ON TABLE t IS 'stays local';
SELECT obj_description('t'::regclass);
ANALYZE t;
SET force_parallel_mode = on;
SELECT id, (SELECT count(*) FROM t AS u WHERE u.v < t.v) FROM t ORDER BY id;
BEGIN;
INSERT INTO t VALUES (400, 400);
SELECT total();
CREATE FUNCTION stable() RETURNS bigint LANGUAGE plpgsql STABLE PARALLEL RESTRICTED
    AS 'BEGIN RETURN (SELECT count(*) FROM t); END';
SELECT stable();
COMMIT;
TABLE t ORDER BY id;
