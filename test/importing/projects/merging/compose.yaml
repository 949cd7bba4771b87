include:
  - parts/db/part.yaml
x-defaults: &defaults
  restart: unless-stopped
  cap_add: [NET_ADMIN]
services:
  web:
    <<: *defaults
    extends: { file: base/services.yaml, service: middle }
    command: [serve, --all]
    environment: [A=1, B=2, C=3]
    ports: ["8080:80", "8443:443"]
    volumes: ["./one:/data", "./logs:/logs"]
    dns: 192.0.2.1
    extra_hosts: { nas: 192.0.2.20 }
    labels: { tier: front }
    healthcheck: { test: [CMD, "true"], interval: 5s }
    depends_on: { db: { condition: service_healthy } }
  worker:
    extends: web
    ports: !reset []
    environment: { A: worker }
  gone:
    image: registry.example.org/app:1
  tools:
    image: registry.example.org/app:1
    profiles: [tools]
  debug:
    image: registry.example.org/app:1
    profiles: [debug]
