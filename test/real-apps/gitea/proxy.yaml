# Traefik reaches it, and its port stays published.
services:
  server:
    networks: [default, proxy]
    labels:
      traefik.enable: 'true'
      traefik.http.routers.gitea.rule: Host(`gitea.home.test`)
      traefik.http.services.gitea.loadbalancer.server.port: '3000'
networks:
  proxy: { external: true }
