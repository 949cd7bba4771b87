services:
  db:
    image: registry.example.org/db:${TAG}-${FLAVOUR}
    environment: [FLAVOUR]
    volumes: ["./init:/init:ro", "data:/data"]
volumes:
  data:
