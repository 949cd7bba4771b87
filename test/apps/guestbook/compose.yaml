# A web server that counts visits in PostgreSQL and in Redis. test/apps/guestbook.ts makes the images.
services:
  web:
    image: localhost/guestbook-web:1
    entrypoint: [sh, -c]
    command:
      - |
        mkdir -p /tmp/www/cgi-bin
        cat > /tmp/www/cgi-bin/visit <<'SCRIPT'
        #!/bin/sh
        rows=$$(psql "$$DATABASE_URL" -wqAt -c 'insert into visits default values' -c 'select count(*) from visits')
        printf 'Content-Type: text/plain\r\n\r\npostgres=%s redis=%s' "$$rows" "$$(redis-cli -h cache incr visits)"
        SCRIPT
        chmod +x /tmp/www/cgi-bin/visit
        exec httpd -f -p 80 -h /tmp/www
    stop_grace_period: 1s
    environment: &database
      DATABASE_URL: postgres://guestbook:${DB_PASSWORD:-Kx7mQ2vLp9Tz}@db:5432/guestbook
    ports: ['${WEB_PORT:-8090}:80']
    depends_on:
      migrate: { condition: service_completed_successfully }
      cache: { condition: service_started }
  migrate:
    image: localhost/guestbook-web:1
    command: [sh, -c, 'psql "$$DATABASE_URL" -wc "create table if not exists visits (id serial)"']
    environment: *database
    depends_on:
      db: { condition: service_healthy }
  db:
    image: localhost/guestbook-postgres:1
    restart: unless-stopped
    shm_size: 128m
    stop_signal: SIGINT
    environment:
      POSTGRES_USER: guestbook
      POSTGRES_PASSWORD: ${DB_PASSWORD:-Kx7mQ2vLp9Tz}
    volumes: ['db:/var/lib/postgresql/data']
    healthcheck:
      test: [CMD-SHELL, 'pg_isready -h 127.0.0.1 -U $$POSTGRES_USER']
      interval: 2s
      start_period: 2m
  cache:
    image: localhost/guestbook-redis:1
    restart: unless-stopped
    command: [--appendonly, 'yes', --appendfsync, always]
    volumes: ['cache:/data']
volumes:
  db:
  cache:
