-- Triggers see and change the same rows as on a local table.
CREATE TABLE stock (id int PRIMARY KEY, amount int CHECK (amount >= 0), note text UNIQUE);
CREATE TABLE log (number int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, what text);
CREATE FUNCTION adjust() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF NEW.amount = 13 THEN RETURN NULL; END IF;
    NEW.note := NEW.id || ':' || NEW.amount;
    RETURN NEW;
END $$;
CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO log (what) VALUES (format('%s %s %s %s', TG_OP, OLD, NEW,
        (SELECT sum(amount) FROM stock)));
    RETURN NULL;
END $$;
CREATE TRIGGER adjust BEFORE INSERT OR UPDATE ON stock FOR EACH ROW EXECUTE FUNCTION adjust();
CREATE TRIGGER record AFTER INSERT OR UPDATE OR DELETE ON stock
    FOR EACH ROW EXECUTE FUNCTION record();
INSERT INTO stock VALUES (1, 5), (2, 13), (3, 7) RETURNING *;
UPDATE stock SET amount = amount + 6 RETURNING *;
UPDATE stock SET amount = -1 WHERE id = 1;
SELECT id FROM stock WHERE note = '1:11';
COPY stock (id, amount) FROM STDIN;
4	1
5	13
\.
DELETE FROM stock WHERE id = 3 RETURNING *;
ALTER TABLE stock DISABLE TRIGGER record;
DELETE FROM stock WHERE id = 4;
SELECT what FROM log ORDER BY number;
TABLE stock;
-- A join offers one row three times.
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO log (what) VALUES ('before ' || TG_OP);
    IF NEW.amount = 99 THEN UPDATE stock SET amount = 0; END IF;
    RETURN coalesce(NEW, OLD);
END $$;
CREATE TRIGGER note BEFORE UPDATE OR DELETE ON stock FOR EACH ROW EXECUTE FUNCTION note();
UPDATE stock SET amount = 99;
UPDATE stock SET amount = amount + 1 FROM generate_series(1, 3) RETURNING amount;
DELETE FROM stock USING generate_series(1, 3);
SELECT what FROM log WHERE what LIKE 'before%' ORDER BY number;
-- The SET expression of an upsert changes the same row.
CREATE TABLE pair (id int PRIMARY KEY, u int UNIQUE);
INSERT INTO pair VALUES (1, 1);
WITH changed AS (UPDATE pair SET u = 5 RETURNING u) INSERT INTO pair VALUES (1, 0)
    ON CONFLICT (id) DO UPDATE SET u = (SELECT u + 2 FROM changed);
TABLE pair;
-- A join uses the whole row of the target.
UPDATE pair SET u = v.u FROM (VALUES (1, 8), (2, 9)) v (id, u)
    WHERE (to_jsonb(pair) ->> 'id')::int = v.id RETURNING pair;
INSERT INTO stock VALUES (1, 1);
DELETE FROM stock USING pair WHERE (to_jsonb(stock) ->> 'id')::int = pair.id RETURNING stock;
-- A trigger may be meant for replication.
ALTER TABLE stock ENABLE REPLICA TRIGGER adjust, ENABLE ALWAYS TRIGGER record, SET WITHOUT OIDS;
INSERT INTO stock VALUES (7, 13) RETURNING *;
SET session_replication_role = replica;
INSERT INTO stock VALUES (8, 2) RETURNING *;
RESET session_replication_role;
SELECT what FROM log ORDER BY number DESC LIMIT 2;
