# An app with an address of its own in the LAN.
services:
  web:
    image: ${REGISTRY}/house:1
    command: nginx -c /config/nginx.conf
    volumes: ['./config:/config']
    networks: { lan: { ipv4_address: 10.77.0.53 } }
    restart: unless-stopped
networks:
  lan:
    driver: macvlan
    driver_opts: { parent: eth0 }
    ipam: { config: [{ subnet: 10.77.0.0/24, gateway: 10.77.0.1 }] }
