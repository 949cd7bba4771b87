# The name server of the house, at the address of the host only.
services:
  dns:
    image: ${REGISTRY}/house:1
    command: dnsmasq --keep-in-foreground --address=/home.test/10.77.0.12
    ports: ['10.77.0.12:53:53', '10.77.0.12:53:53/udp']
    volumes: ['./log:/log']
    restart: unless-stopped
