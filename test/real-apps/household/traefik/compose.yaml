# Traefik finds the web apps by their labels, and has its certificate and further rules in files.
services:
  traefik:
    image: ${REGISTRY}/traefik:3
    command:
      - --entrypoints.web.address=:80
      - --entrypoints.websecure.address=:443
      - --entrypoints.websecure.http.tls=true
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=proxy
      - --providers.file.directory=/rules
      - --global.checknewversion=false
    ports: ['80:80', '443:443']
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - ./rules:/rules:ro
      - ./certs:/certs:ro
      - ./acme:/acme
    networks: [proxy]
    restart: unless-stopped
networks:
  proxy: { external: true }
