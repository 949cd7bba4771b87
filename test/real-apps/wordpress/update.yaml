# The next long-term release of MariaDB, which upgrades the data if the earlier one has stopped cleanly.
services:
  db:
    image: ${REGISTRY}/mariadb:10.11
