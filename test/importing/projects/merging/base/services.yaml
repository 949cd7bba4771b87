services:
  root:
    image: registry.example.org/app:${TAG}
    env_file: base.env
    volumes: ["./conf:/conf:ro"]
  middle:
    extends: root
    entrypoint: /start
    environment: { C: inherited, E: 5 }
