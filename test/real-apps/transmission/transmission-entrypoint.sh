#!/bin/bash -e
# Starts the daemon as the user with PUID and PGID, with its state in /config and the login USER and PASS.
[ "$1" = transmission-daemon ] || exec "$@"

groupmod -o -g "${PGID:-911}" transmission
usermod -o -u "${PUID:-911}" transmission > /dev/null
mkdir -p /downloads/{complete,incomplete}
if [ ! -e /config/settings.json ]; then
  # It looks for no peers, and asks no router for a port.
  cat > /config/settings.json <<'JSON'
{
  "dht-enabled": false, "lpd-enabled": false, "pex-enabled": false, "port-forwarding-enabled": false, "utp-enabled": false,
  "download-dir": "/downloads/complete", "incomplete-dir": "/downloads/incomplete", "incomplete-dir-enabled": true,
  "rpc-whitelist-enabled": false
}
JSON
fi
chown -R transmission: /config
chown transmission: /downloads /downloads/{complete,incomplete}
exec gosu transmission "$@" --foreground --config-dir /config --auth --username "${USER:?}" --password "${PASS:?}"
