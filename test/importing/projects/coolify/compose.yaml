services:
  wiki:
    image: registry.example.org/app:1
    environment:
      - SERVICE_FQDN_WIKI_3000
      - BASE_URL=$SERVICE_URL_WIKI
      - DB_URL=postgres://${SERVICE_USER_DB}:${SERVICE_PASSWORD_DB}@db/wiki
      - SECRET_KEY=${SERVICE_BASE64_64_WIKI}
  db:
    image: registry.example.org/db:1
    environment:
      - POSTGRES_USER=$SERVICE_USER_DB
      - POSTGRES_PASSWORD=$SERVICE_PASSWORD_DB
    healthcheck:
      test: [CMD, pg_isready, -U, $SERVICE_USER_DB]
