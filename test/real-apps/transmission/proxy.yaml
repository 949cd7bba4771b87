# Traefik admits only the tests' own address.
services:
  vpn:
    networks: [default, proxy]
    labels:
      traefik.enable: 'true'
      traefik.http.routers.transmission.rule: Host(`transmission.home.test`)
      traefik.http.routers.transmission.middlewares: owner
      traefik.http.middlewares.owner.ipallowlist.sourcerange: 10.77.0.1/32
      traefik.http.services.transmission.loadbalancer.server.port: '9091'
networks:
  proxy: { external: true }
