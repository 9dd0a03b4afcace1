#!/bin/sh
# Tests the extension inside .ci/sql: against local tables, from a second database with its own
# catalog, and with pgbench.
set -eu
run() {
    PGOPTIONS="-c search_path=$1" psql -X -v VERBOSITY=sqlstate <Tests/Postgres/statements.sql
}
ask() { psql -XAtq -v ON_ERROR_STOP=1 "$@"; }
run public >"$PGHOST/local" 2>&1
run shop >"$PGHOST/martlet.out" 2>&1
diff "$PGHOST/local" "$PGHOST/martlet.out"

createdb second
ask -d second -c 'CREATE EXTENSION martlet' -c "CALL martlet.attach('shop', '$MARTLET_URL')"
ask -c 'ALTER TABLE u ADD extra int'
ask -d second -c 'TABLE u' 2>&1 | grep -q 'has changed in Martlet'
test "$(ask -d second -c 'TABLE u')" = "$(ask -c 'TABLE u')"
test -z "$(ask -c "SELECT martlet.check('u')")"

PGOPTIONS='-c martlet.batch_rows=5000' pgbench -q -i -I dtpg
pgbench -n -c 4 -t 50 | grep 'processed: 200/200'
test "$(ask -c 'SELECT (SELECT sum(abalance) FROM pgbench_accounts) = sum(delta)
    AND (SELECT sum(bbalance) FROM pgbench_branches) = sum(delta) FROM pgbench_history')" = t
echo "The extension has passed its tests."
