# Only Traefik reaches it.
services:
  web:
    ports: !reset []
    networks: [default, proxy]
    labels:
      traefik.enable: 'true'
      traefik.http.routers.wordpress.rule: Host(`wordpress.home.test`)
networks:
  proxy: { external: true }
