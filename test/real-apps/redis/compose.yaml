# Redis as a database: each write is in its append-only file before the response.
x-orion:
  backup: { to: nas }
services:
  db:
    image: ${REGISTRY}/redis:7.0
    command: --appendonly yes --appendfsync always
    ports: ['6379:6379']
    volumes: ['data:/data']
    restart: unless-stopped
volumes:
  data:
