services:
  site:
    image: registry.example.org/app:1
