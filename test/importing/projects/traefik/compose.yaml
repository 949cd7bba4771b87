services:
  shop:
    image: registry.example.org/app:1
    expose: ["8080"]
    labels:
      owner: me
      traefik.http.routers.plain.rule: Host(`shop.example.org`)
      traefik.http.routers.plain.entrypoints: web
      traefik.http.routers.secure.rule: Host(`shop.example.org`) || Host(`www.example.org`)
      traefik.http.routers.secure.tls.certResolver: letsencrypt
      traefik.http.routers.api.rule: (Host(`api.example.org`) && PathPrefix(`/v1`))
      traefik.http.routers.api.middlewares: both@docker
      traefik.http.middlewares.both.chain.middlewares: lan, strip
      traefik.http.middlewares.lan.ipallowlist.sourcerange: 10.0.0.0/8, 192.168.0.0/16
      traefik.http.middlewares.strip.stripprefix.prefixes: /v1
