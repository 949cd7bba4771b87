# PostgreSQL, and a page that lists the rows of its table `notes`. test/journeys/data.test.ts makes the image.
services:
  db:
    image: localhost/postgres:1
    stop_signal: SIGINT
    environment:
      POSTGRES_PASSWORD: Kx7mQ2vLp9Tz
    ports: ['5432:5432']
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      start_period: 1m
  web:
    image: localhost/postgres:1
    command:
      - sh
      - -c
      - |
        mkdir -p /tmp/www/cgi-bin
        cat > /tmp/www/cgi-bin/notes <<'SCRIPT'
        #!/bin/sh
        printf 'Content-Type: text/plain\r\n\r\n'
        psql "$$DATABASE_URL" -wAtc 'select note from notes order by id' 2>&1
        SCRIPT
        chmod +x /tmp/www/cgi-bin/notes
        exec httpd -f -p 80 -h /tmp/www
    stop_signal: SIGKILL
    environment:
      DATABASE_URL: postgres://postgres:Kx7mQ2vLp9Tz@db/postgres
    ports: ['8080:80']
    depends_on: [db]
volumes:
  data:
