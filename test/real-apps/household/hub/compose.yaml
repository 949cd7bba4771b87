# An app on the host's network, like Home Assistant.
services:
  web:
    image: ${REGISTRY}/house:1
    command: nginx -c /config/nginx.conf
    network_mode: host
    volumes: ['./config:/config']
    restart: unless-stopped
