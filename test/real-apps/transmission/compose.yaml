# Transmission in the network of an OpenVPN client, which sends all but local traffic through its tunnel.
x-orion:
  backup: { to: nas }
services:
  vpn:
    image: ${REGISTRY}/openvpn:2.6
    cap_add: [NET_ADMIN]
    devices: ['/dev/net/tun:/dev/net/tun']
    ports: ['9091:9091']
    volumes: ['./vpn:/vpn:ro']
    healthcheck: { start_period: 2m, start_interval: 1s }
    restart: unless-stopped
  daemon:
    image: ${REGISTRY}/transmission:3.00
    network_mode: service:vpn
    environment: { PUID: '1000', PGID: '1000', USER: ada, PASS: password-of-ada }
    volumes: ['./config:/config', './downloads:/downloads']
    depends_on:
      vpn: { condition: service_healthy }
    restart: unless-stopped
