#!/bin/bash -e
# Prepares /data, writes each variable GITEA__SECTION__KEY to app.ini, and starts Gitea as the user with USER_UID and USER_GID.
[ "$*" = 'gitea web' ] || exec "$@"
config=$GITEA_CUSTOM/conf/app.ini

groupmod -o -g "${USER_GID:-1000}" git
usermod -o -u "${USER_UID:-1000}" git > /dev/null
mkdir -p /data/git "$GITEA_CUSTOM"/{conf,log}

set_option() { # SECTION KEY VALUE
  grep -qxF "[$1]" "$config" || printf '\n[%s]\n' "$1" >> "$config"
  HEADER="[$1]" KEY=$2 VALUE=$3 awk '
    /^\[/ { inside = $0 == ENVIRON["HEADER"] }
    !(inside && $1 == ENVIRON["KEY"]) { print }
    $0 == ENVIRON["HEADER"] { print ENVIRON["KEY"] " = " ENVIRON["VALUE"] }' "$config" > "$config.new"
  mv "$config.new" "$config"
}

if [ ! -e "$config" ]; then
  echo 'RUN_MODE = prod' > "$config"
  set_option repository ROOT /data/git/repositories
  set_option server APP_DATA_PATH /data/gitea
  set_option log ROOT_PATH /data/gitea/log
fi
for variable in ${!GITEA__*}; do
  name=${variable#GITEA__}
  section=${name%__*}
  set_option "${section//_0X2E_/.}" "${name##*__}" "${!variable}"
done

find /data/git "$GITEA_CUSTOM" ! -user git -exec chown -h git: {} +
exec gosu git "$@"
