services:
  web:
    image: registry.example.org/app:1
    environment:
      DB_PASSWORD: correct-horse
      DB_PASSWORD_FILE: /run/secrets/db
      DB_URL: postgres://app:correct-horse@db/app
      ALLOW_EMPTY_PASSWORD: "no"
    secrets: [db, { source: token, target: api-token }]
    configs: [{ source: site, target: /etc/site.conf }, motd]
    volumes: ["./site.conf:/etc/other.conf:ro"]
secrets:
  db: { file: db.txt }
  token: { environment: TOKEN }
configs:
  site: { file: site.conf }
  motd: { content: "Hello from ${COMPOSE_PROJECT_NAME}" }
