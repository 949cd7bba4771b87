# It serves what Transmission has downloaded, behind Traefik with a login. The password is password-of-ada.
services:
  web:
    image: ${REGISTRY}/house:1
    command: nginx -c /nginx.conf
    volumes: ['./nginx.conf:/nginx.conf:ro', '../transmission/downloads/complete:/media:ro']
    networks: [proxy]
    labels:
      traefik.enable: 'true'
      traefik.http.routers.player.rule: Host(`player.home.test`)
      traefik.http.routers.player.middlewares: login
      traefik.http.middlewares.login.basicauth.users: 'ada:{SHA}dE0S9hyG7anUuVuQD6nd56rpIhQ='
      traefik.http.services.player.loadbalancer.server.port: '8096'
    restart: unless-stopped
networks:
  proxy: { external: true }
