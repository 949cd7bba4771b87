#!/bin/bash -e
# Runs OpenVPN with /vpn/vpn.conf. The container needs the device /dev/net/tun, and the capability NET_ADMIN.
[ "$1" = openvpn ] || exec "$@"
exec "$@" --cd /vpn --config vpn.conf
