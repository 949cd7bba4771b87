#!/bin/bash -e
# Starts the server as its user, in the working directory.
[[ $1 != -* && $1 != *.conf ]] || set -- redis-server "$@"
[ "$1" = redis-server ] || exec "$@"

if [ "$(id -u)" = 0 ]; then
  find . ! -user redis -exec chown -h redis {} +
  exec gosu redis "$0" "$@"
fi
umask 077
# The official image is compiled without protected mode.
exec "$@" --protected-mode no
