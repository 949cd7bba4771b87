#!/bin/bash -e
# Starts the server as its user. With MONGO_INITDB_ROOT_*, it requires a login, and creates that user in an empty data directory.
[[ $1 != -* ]] || set -- mongod "$@"
[ "$1" = mongod ] || exec "$@"

if [ "$(id -u)" = 0 ]; then
  find /data/db /data/configdb ! -user mongodb -exec chown -h mongodb {} +
  exec gosu mongodb "$0" "$@"
fi

if [ -n "$MONGO_INITDB_ROOT_USERNAME" ]; then
  if [ ! -e /data/db/WiredTiger ]; then
    # Clients cannot reach this server.
    mongod --bind_ip 127.0.0.1 &
    python3 - <<'PYTHON'
from os import environ
from pymongo import MongoClient
admin = MongoClient('127.0.0.1', serverSelectionTimeoutMS=120_000, heartbeatFrequencyMS=500).admin
admin.command('createUser', environ['MONGO_INITDB_ROOT_USERNAME'], pwd=environ['MONGO_INITDB_ROOT_PASSWORD'], roles=['root'])
PYTHON
    kill $!
    wait $!
  fi
  set -- "$@" --auth
fi
exec "$@" --bind_ip_all
