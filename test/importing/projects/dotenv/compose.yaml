services:
  app:
    image: registry.example.org/app:1
    env_file:
      - first.env
      - second.env
      - { path: raw.env, format: raw }
      - { path: absent.env, required: false }
    environment:
      OWN: own
      OVERRIDDEN: by environment
      REMOVED:
    label_file: labels.env
