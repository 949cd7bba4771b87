services:
  web:
    command: serve
    environment: { A: override, B: !reset null, D: 4 }
    ports: !override ["9090:80"]
    volumes: ["./two:/data/"]
    cap_add: [NET_ADMIN, SYS_TIME]
    dns: [192.0.2.2]
    extra_hosts: ["printer:192.0.2.21"]
    labels: { owner: me, tier: !reset null }
    healthcheck: { test: "false" }
  gone: !reset null
  db:
    environment: [ADDED=1]
---
services:
  worker:
    user: "1000"
