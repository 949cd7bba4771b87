tls:
  certificates: [{ certFile: /certs/cert.pem, keyFile: /certs/key.pem }]
http:
  middlewares:
    lan: { ipAllowList: { sourceRange: [10.77.0.0/24] } }
  routers:
    hub: { rule: 'Host(`hub.home.test`)', service: hub, middlewares: [lan] }
  services:
    # The hub is on the host's network, so Traefik calls the address of the host.
    hub: { loadBalancer: { servers: [{ url: 'http://10.77.0.12:8123' }] } }
