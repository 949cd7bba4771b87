# The other end of the tunnel, outside the cluster: an OpenVPN server, and a web seed that listens only inside the tunnel.
services:
  vpn:
    image: ${REGISTRY}/openvpn:2.6
    cap_add: [NET_ADMIN]
    devices: ['/dev/net/tun:/dev/net/tun']
    ports: ['1194:1194/udp']
    volumes: ['./vpn:/vpn:ro']
    healthcheck: { start_period: 2m, start_interval: 1s }
  seed:
    image: ${REGISTRY}/openvpn:2.6
    command: busybox httpd -f -p 10.8.0.1:80 -h /files
    network_mode: service:vpn
    volumes: ['./files:/files:ro']
    depends_on:
      vpn: { condition: service_healthy }
