# The shape of Immich: photos and database in directories next to the file, a cache in a named volume, and Redis without a mount.
services:
  server:
    container_name: photos_server
    image: localhost/guestbook-web:1
    command: httpd -f -p 2283 -h /www
    volumes: ['${UPLOAD_LOCATION}:/data', './www:/www:ro', '/etc/localtime:/etc/localtime:ro']
    env_file: [.env]
    environment:
      { FILES: /data, CACHE: redis, DATABASE_URL: 'postgres://postgres:${DB_PASSWORD}@database/postgres' }
    ports: ['2283:2283']
    depends_on: [redis, database]
    stop_grace_period: 1s
    restart: always
  learning:
    image: localhost/guestbook-web:1
    command: sleep 86400
    volumes: ['model-cache:/cache']
    stop_grace_period: 1s
    restart: always
  redis:
    image: localhost/guestbook-redis:1
    restart: always
  database:
    image: localhost/guestbook-postgres:1
    environment: { POSTGRES_PASSWORD: '${DB_PASSWORD}' }
    volumes: ['${DB_DATA_LOCATION}:/var/lib/postgresql/data']
    shm_size: 128mb
    stop_signal: SIGINT
    restart: always
volumes:
  model-cache:
