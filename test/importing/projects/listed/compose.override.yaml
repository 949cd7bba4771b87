services:
  site:
    environment: { MODE: override }
