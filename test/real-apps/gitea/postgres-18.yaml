# A newer major version of PostgreSQL, which cannot read the data of 15.
services:
  db:
    image: ${REGISTRY}/postgres:18
    volumes: !override ['./postgres:/var/lib/postgresql']
