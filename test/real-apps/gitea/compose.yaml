# Gitea on PostgreSQL, with the data in directories next to the file.
x-orion:
  backup: { to: nas }
services:
  server:
    image: ${REGISTRY}/gitea:1.25.4
    ports: ['3000:3000']
    environment:
      USER_UID: '1000'
      USER_GID: '1000'
      GITEA__database__DB_TYPE: postgres
      GITEA__database__HOST: db:5432
      GITEA__database__NAME: gitea
      GITEA__database__USER: gitea
      GITEA__database__PASSWD: password-of-gitea
      GITEA__security__INSTALL_LOCK: 'true'
      GITEA__server__OFFLINE_MODE: 'true'
      GITEA__server__DISABLE_SSH: 'true'
      GITEA__cron_0X2E_update_checker__ENABLED: 'false'
    volumes: ['./gitea:/data', '/etc/localtime:/etc/localtime:ro']
    depends_on:
      db: { condition: service_healthy }
    restart: always
  db:
    image: ${REGISTRY}/postgres:15
    environment:
      POSTGRES_USER: gitea
      POSTGRES_PASSWORD: password-of-gitea
      POSTGRES_INITDB_ARGS: --data-checksums
    volumes: ['./postgres:/var/lib/postgresql/data']
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U gitea
      interval: 10s
      start_period: 2m
      start_interval: 1s
    restart: always
