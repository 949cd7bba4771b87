# The shape of Paperless: named volumes, an inbox next to the file, and a directory at an absolute path.
services:
  broker:
    image: localhost/guestbook-redis:1
    volumes: ['redisdata:/data']
    restart: unless-stopped
  db:
    image: localhost/guestbook-postgres:1
    environment: { POSTGRES_PASSWORD: Qw3rTy8uIo5p }
    volumes: ['pgdata:/var/lib/postgresql/data']
    stop_signal: SIGINT
    restart: unless-stopped
  webserver:
    image: localhost/guestbook-web:1
    command: httpd -f -p 8000 -h /www
    environment: { FILES: /media, CACHE: broker, DATABASE_URL: 'postgres://postgres:Qw3rTy8uIo5p@db/postgres' }
    volumes: ['media:/media', './consume:/consume', '/srv/export:/export', './www:/www:ro']
    ports: ['8000:8000']
    depends_on: [db, broker]
    stop_grace_period: 1s
    restart: unless-stopped
volumes:
  media:
  pgdata:
  redisdata:
