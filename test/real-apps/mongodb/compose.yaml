# MongoDB with a named volume. Its image has a second VOLUME, which the file does not mention.
x-orion:
  backup: { to: nas }
services:
  db:
    image: ${REGISTRY}/mongo:8.0
    command: --wiredTigerCacheSizeGB 0.25
    ports: ['27017:27017']
    environment:
      MONGO_INITDB_ROOT_USERNAME: root
      MONGO_INITDB_ROOT_PASSWORD: password-of-mongo
    volumes: ['data:/data/db']
    restart: unless-stopped
volumes:
  data:
