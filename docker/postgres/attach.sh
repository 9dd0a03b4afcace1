#!/bin/sh
# Runs at the first start of the image, and makes an attached schema the default of its database.
# It waits for a cluster that is starting at the same time.
set -eu
psql -X -v ON_ERROR_STOP=1 --username "${POSTGRES_USER:-postgres}" \
    --dbname "${POSTGRES_DB:-postgres}" -v schema="${MARTLET_SCHEMA:-app}" \
    -v url="${MARTLET_URL:?name the nodes, such as http://martlet-1:7171}" \
    -v token_file="${MARTLET_TOKEN_FILE:-}" -v tls_ca="${MARTLET_TLS_CA:-}" <<'SQL'
CREATE EXTENSION martlet;
SET martlet.timeout = '2min';
CALL martlet.attach(:'schema', :'url', nullif(:'token_file', ''), nullif(:'tls_ca', ''));
ALTER DATABASE :"DBNAME" SET search_path = :"schema", public;
SQL
