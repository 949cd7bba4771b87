# The functions for the scripts of rows.ts. side.ts sets the other variables, and $SIDE to `compose` or `orion`.

mkdir -p ~/work && cd ~/work || return
export NO_COLOR=1 XDG_RUNTIME_DIR=/run RESTIC_PASSWORD=password RESTIC_REPOSITORY=$NAS

orion() { "${ORION[@]}" "$@"; }
compose() { "${COMPOSE[@]}" "$@"; }
on_other() { DOCKER_HOST=tcp://$OTHER:$ENGINE_PORT "$@"; }
either() { if [ "$SIDE" = compose ]; then eval "$1"; else eval "$2"; fi; } # SCRIPT-FOR-COMPOSE SCRIPT-FOR-ORION

# Makes a project the current one, and writes it if it is new. $DATA is the directory of its volume on the first machine.
use() { # NAME [SIDE]
  APP=$1 STACK=$HOME_DISK/stacks/$1 VOLUME=orion/agent/volumes/$1-data/data
  [ "${2:-$SIDE}" = orion ] || VOLUME=$ENGINE_VOLUMES/$1_data/_data
  DATA=$HOME_DISK/$VOLUME COMPOSE=("$COMPOSE_PROGRAM" --file "$STACK/compose.yaml")
  [ -d "$STACK" ] || { mkdir -p "$STACK"; sed "s|REGISTRY_IMAGE|$REGISTRY_IMAGE|" "$SOURCES/compose.yaml" > "$STACK/compose.yaml"; }
}

up() { # [OPTION-OF-ORION]
  if [ "$SIDE" = compose ]; then compose up -d; else orion start "$STACK/compose.yaml" "${1:---wait}"; fi
}

remove() {
  either 'compose down --volumes' 'orion delete app "$APP" --yes
    for volume in data db; do eventually orion delete volume "$APP-$volume" --yes; done'
}

in_worker() { # SCRIPT
  if [ "$SIDE" = compose ]; then compose exec -T worker sh -c "$1"; else orion exec shop-worker -- sh -c "$1"; fi
}

# Tries every 10 ms, and starts no process for the pause.
eventually() { # COMMAND...
  local end=$((SECONDS + 120)) silence
  exec {silence}<> <(:)
  until "$@"; do
    ((SECONDS < end)) || { echo "waited in vain for: $*" >&2; return 1; }
    read -r -t 0.01 -u "$silence" || true
  done
}

has_started() { local data; for data; do [ -s "$data/started" ] && return; done; }
runs() { eventually has_started "${@:-$DATA}"; } # [DIRECTORY...]

random_files() { mkdir "$1"; head -c "$2" /dev/urandom | split -b "$FILE_BYTES" -a 5 - "$1/"; } # DIRECTORY BYTES

# Creates them in the working directory, once.
inputs() { [ -f large ] || { random_files small "$SMALL_BYTES"; head -c "$LARGE_BYTES" /dev/urandom > large; }; }

# Leaves only these inputs in the volume.
only() { # [large] [small]
  rm -rf "${DATA:?}"/*
  [ $# = 0 ] || { inputs; cp -r "$@" "$DATA"; }
}

sum_of() { (cd "$1" && printf '%s\0' new/* large | xargs -0 cat | cksum); } # DIRECTORY

# Replaces the files of the volume by new ones.
fill() {
  rm -rf "${DATA:?}"/*
  random_files "$DATA/new" $((SMALL_BYTES / 2))
  head -c "$LARGE_BYTES" /dev/urandom > "$DATA/large"
  sum_of "$DATA" | tee filled > "$DATA/sum"
}

holds() { [ "$(sum_of "$1")" = "$(< filled)" ]; } # DIRECTORY: whether it has what `fill` wrote last

repository() { [ -d "$NAS" ] || { mkdir "$NAS"; either 'restic init -q' 'orion target add nas "$NAS" --default'; }; }
back_up() { either 'restic backup -q "$DATA"' 'orion volume backup shop-data'; cp "$DATA/sum" backed-up; }
stored() { du -sb "$NAS" | cut -f1; }

# As the dashboard does it: it asks for a link, and the browser fetches that.
download() { # QUERY
  local curl=(curl --fail-with-body --silent --show-error --insecure) link
  link=$("${curl[@]}" --oauth2-bearer "$TOKEN" --json "{\"path\": \"/api/volumes/shop-data/file?$1\"}" "$API/api/session/downloads")
  "${curl[@]}" "$API$(grep -o '/api/[^"]*' <<< "$link")"
}

# The worker writes 5 MB ten times a second. Prints how many lines the follower has got. The clock restarts at the first of them.
flood() { # FOLLOWER...
  local log follower
  exec {log}< <(exec "$@")
  follower=$!
  read -r -u "$log"
  in_worker "exec > /proc/1/fd/1; for _ in \$(busybox seq $BURSTS); do sleep 0.1 & cat /lines; wait; done; echo the-end" &
  read -r -u "$log"
  BEGAN=$EPOCHREALTIME
  grep --max-count 1 --line-number the-end <&"$log"
  kill "$follower"
  wait $!
}

use shop
