# Traefik, which finds the web apps by the labels in their proxy.yaml.
services:
  traefik:
    image: ${REGISTRY}/traefik:3
    command:
      - --entrypoints.web.address=:80
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=proxy
      - --global.checknewversion=false
    ports: ['80:80']
    volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']
    networks: [proxy]
    restart: unless-stopped
networks:
  proxy: { external: true }
