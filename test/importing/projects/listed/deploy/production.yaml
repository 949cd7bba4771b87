services:
  site:
    environment: { MODE: production }
    volumes: ["./data:/data"]
