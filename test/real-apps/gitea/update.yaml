# The next release of Gitea.
services:
  server:
    image: ${REGISTRY}/gitea:1.25.5
