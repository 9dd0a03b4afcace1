-- An upsert runs the triggers of the insertion that it proposes, and of the update that it makes.
CREATE TABLE notes (
    id int PRIMARY KEY,
    gone int,
    slug text UNIQUE,
    body text CHECK (body <> 'bad'),
    changes int NOT NULL DEFAULT 0,
    size int GENERATED ALWAYS AS (length(body)) STORED
);
ALTER TABLE notes DROP gone;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO log (what) VALUES (format('%s %s %s %s %s', TG_NAME, TG_OP, OLD, NEW,
        (SELECT count(*) || '/' || sum(changes) FROM notes)));
    IF NEW.body = 'skip ' || TG_OP THEN RETURN NULL; END IF;
    IF TG_OP = 'UPDATE' AND NEW.body = 'spoil' THEN NEW.body := 'bad'; END IF;
    IF TG_OP = 'UPDATE' AND NEW.body = 'move' THEN NEW.id := NEW.id + 100; END IF;
    IF TG_OP = 'UPDATE' AND NEW.body = 'erase' THEN DELETE FROM notes WHERE id = NEW.id; END IF;
    NEW.changes := NEW.changes + 1;
    RETURN NEW;
END $$;
CREATE TABLE log (number serial PRIMARY KEY, what text);
CREATE TRIGGER after_insert AFTER INSERT ON notes FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO notes (id, body) VALUES (1, 'a'), (2, 'b');
INSERT INTO notes (id, body) VALUES (1, 'c'), (3, 'd'), (2, 'e'), (4, 'f')
ON CONFLICT (id) DO UPDATE SET body = excluded.body RETURNING *;
CREATE TRIGGER before_row BEFORE INSERT OR UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER after_update AFTER UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER of_slug BEFORE UPDATE OF slug ON notes FOR EACH ROW EXECUTE FUNCTION tell();
CREATE TRIGGER of_body AFTER UPDATE OF body ON notes FOR EACH ROW
    WHEN (OLD.size < NEW.size) EXECUTE FUNCTION tell();
CREATE TRIGGER before_all BEFORE INSERT OR UPDATE ON notes EXECUTE FUNCTION tell();
CREATE TRIGGER after_all AFTER INSERT OR UPDATE ON notes EXECUTE FUNCTION tell();
PREPARE put (int[], text[]) AS INSERT INTO notes (id, body) SELECT * FROM unnest($1, $2)
ON CONFLICT (id) DO UPDATE SET body = excluded.body, changes = notes.changes + excluded.changes
WHERE excluded.body <> 'keep' RETURNING *;
EXECUTE put ('{1,5,2,3,4,6}', '{longer,new,keep,skip UPDATE,skip INSERT,skip UPDATE}');
INSERT INTO notes (id, slug) VALUES (1, 'one'), (7, 'seven')
ON CONFLICT (id) DO UPDATE SET slug = excluded.slug RETURNING *;
INSERT INTO notes (id, slug) VALUES (8, 'one'), (9, 'nine') ON CONFLICT DO NOTHING RETURNING *;
EXECUTE put ('{2,2}', '{move,again}');
SELECT what FROM log ORDER BY number;
EXECUTE put ('{3}', '{spoil}');
EXECUTE put ('{3}', '{erase}');
EXECUTE put ('{3,3}', '{x,y}');
EXECUTE put ('{3,3}', '{skip UPDATE,y}');
SELECT * FROM notes ORDER BY id;

-- Keys are read and locked ahead, but each row sees what the earlier ones have written.
CREATE TABLE users (
    id int PRIMARY KEY,
    mail text,
    folded text GENERATED ALWAYS AS (lower(mail)) STORED UNIQUE,
    visits int DEFAULT 0
);
INSERT INTO users SELECT n, 'U' || n FROM generate_series(1, 900, 2) n;
INSERT INTO users SELECT 1000 + n, 'u' || n FROM generate_series(1, 1200) n
ON CONFLICT (folded) DO UPDATE SET visits = users.visits + 1;
INSERT INTO users SELECT 3000 + n % 700, 'u' || n % 1300 FROM generate_series(1, 2000) n
ON CONFLICT DO NOTHING;
SELECT count(*), sum(id), sum(visits), count(*) FILTER (WHERE mail = folded) FROM users;
-- The third row frees the key of the fourth, and takes that of the fifth.
INSERT INTO users VALUES (5001, 'a'), (5002, 'b'), (5003, 'u1'), (5004, 'u1'), (5005, 'u1+')
ON CONFLICT (folded) DO UPDATE SET mail = users.mail || '+';
INSERT INTO users VALUES (5001, 'a'), (5002, 'b'), (5003, 'u1'), (5004, 'u1'), (5005, 'u3')
ON CONFLICT (folded) DO UPDATE SET mail = users.mail || '+' RETURNING *;
INSERT INTO users VALUES (6001, 'c'), (6002, 'd'), (6003, 'e'), (6004, 'U5')
ON CONFLICT (id) DO NOTHING;
INSERT INTO users VALUES (6001, 'c'), (6002, 'd'), (6003, 'e'), (NULL, 'f') ON CONFLICT DO NOTHING;

-- A trigger changes the keys that were expected.
CREATE FUNCTION trim_mail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    NEW.mail := btrim(NEW.mail);
    RETURN NEW;
END $$;
CREATE TRIGGER trim_mail BEFORE INSERT ON users FOR EACH ROW EXECUTE FUNCTION trim_mail();
INSERT INTO users SELECT 7000 + n, ' u' || n * 200 FROM generate_series(1, 9) n
ON CONFLICT (folded) DO UPDATE SET visits = 7 RETURNING *;

-- Expressions see a row only after its triggers and checks.
CREATE TABLE shares (
    id int PRIMARY KEY,
    n int CHECK (n <> 1),
    part int GENERATED ALWAYS AS (60 / n) STORED
);
CREATE UNIQUE INDEX ON shares ((id + 1 / (n - 1) + 1 / (n - 2)));
CREATE FUNCTION correct() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF NEW.n IN (0, 2) THEN NEW.n := 6; END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER correct BEFORE INSERT ON shares FOR EACH ROW EXECUTE FUNCTION correct();
INSERT INTO shares SELECT i * 10, i % 4 * 2 FROM generate_series(1, 12) i
ON CONFLICT DO NOTHING RETURNING *;
INSERT INTO shares VALUES (200, 5), (210, 5), (220, 5), (230, 1) ON CONFLICT DO NOTHING;
DROP TRIGGER correct ON shares;
INSERT INTO shares VALUES (200, 5), (210, 5), (220, 5), (230, 0) ON CONFLICT DO NOTHING;

-- A trigger that reads a sequence sees the number of its own row.
CREATE TABLE tickets (id serial PRIMARY KEY, code int UNIQUE, seen bigint);
CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    NEW.seen := currval('tickets_id_seq');
    RETURN NEW;
END $$;
CREATE TRIGGER see BEFORE INSERT ON tickets FOR EACH ROW EXECUTE FUNCTION see();
INSERT INTO tickets (code) SELECT generate_series(1, 6) ON CONFLICT DO NOTHING RETURNING *;
DROP TRIGGER see ON tickets;
INSERT INTO tickets (code) SELECT generate_series(1, 6)
ON CONFLICT (code) DO UPDATE SET id = DEFAULT RETURNING *;

-- The conflicting rows exceed one response.
CREATE TABLE files (id int PRIMARY KEY, content text, copies int);
INSERT INTO files SELECT n, repeat('x', 2000000), 1 FROM generate_series(1, 12) n;
INSERT INTO files SELECT generate_series(1, 13)
ON CONFLICT (id) DO UPDATE SET content = '', copies = 2 RETURNING *;

-- xmax tells insertions from updates.
INSERT INTO files VALUES (1), (20), (2), (21) ON CONFLICT (id) DO UPDATE SET copies = 3
RETURNING *, xmax = 0, (SELECT files.xmax::text::bigint > 0), tableoid::regclass;
WITH put AS (INSERT INTO files VALUES (1), (22) ON CONFLICT DO NOTHING RETURNING id, xmax)
SELECT * FROM put;
INSERT INTO files VALUES (23) RETURNING xmax;
