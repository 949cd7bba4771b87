#!/bin/bash -e
# Initialises an empty PGDATA from POSTGRES_*, and starts the server as its user. It refuses to start empty next to data of another version.
[[ $1 != -* ]] || set -- postgres "$@"
[ "$1" = postgres ] || exec "$@"

if [ "$(id -u)" = 0 ]; then
  install -d -o postgres -g postgres -m 700 "$PGDATA"
  find "$PGDATA" /var/run/postgresql ! -user postgres -exec chown -h postgres {} +
  exec gosu postgres "$0" "$@"
fi

if [ ! -s "$PGDATA/PG_VERSION" ]; then
  for other in /var/lib/postgresql/{.,data,*/docker}; do
    [ ! -s "$other/PG_VERSION" ] || { echo "$other has data of PostgreSQL $(< "$other/PG_VERSION"), which needs pg_upgrade" >&2; exit 1; }
  done
  : "${POSTGRES_PASSWORD:?an empty data directory needs it}"
  user=${POSTGRES_USER:-postgres}
  database=${POSTGRES_DB:-$user}
  initdb --username="$user" --pwfile=<(echo "$POSTGRES_PASSWORD") --auth=trust $POSTGRES_INITDB_ARGS
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
  # Clients cannot reach this server.
  pg_ctl --wait --options="-c listen_addresses=''" start
  [ "$database" = postgres ] || createdb --username="$user" "$database"
  pg_ctl --wait --mode=fast stop
fi
exec "$@"
