#!/bin/bash
# visit SECONDS ADDRESS TAG: makes one request to each port of compose.yaml, and prints those that got the right response.
# The servers log TAG-PROTOCOL next to the client's address.
seconds=$1 address=$2 tag=$3

dns() { dig +short +tries=1 "+time=$seconds" "$1" "@$address" "$2.house.test" | grep -qx 192.0.2.1; }
udp() { dns +notcp "$1"; }
tcp() { dns +tcp "$1"; }
http() { curl -s -m "$seconds" "http://$address:8080/hello?$1" | grep -qx hello; }
smb() { timeout "$seconds" smbclient "//$address/public" -U "$1%guest" -c 'get hello -' 2>/dev/null | grep -qx hello; }

for protocol in udp tcp http smb; do
  { "$protocol" "$tag-$protocol" && echo "$tag-$protocol"; } &
done
wait
