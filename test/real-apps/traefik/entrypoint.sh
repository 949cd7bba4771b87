#!/bin/bash -e
# Options without a program are Traefik's.
[[ $1 != -* ]] || set -- traefik "$@"
exec "$@"
