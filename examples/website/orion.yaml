# A small website that every node serves: `orion apply -f examples/website/orion.yaml`.
# Then open http://localhost:3000, or http://website.localhost on the port on which the node serves routes.
apiVersion: orion/v1
kind: Config
metadata:
  name: website
  description: A website with a port on every node, and a host name
spec:
  services:
    - name: website
      runtime: node
      entry: server.js
      replicas: 2
      ports:
        # Port 3000 of every node forwards to a ready replica.
        - { name: http, publish: 3000 }
      health:
        ready: { http: / }
  routes:
    - host: website.localhost
      service: website
      headers: { x-content-type-options: nosniff }
      # Clients get this page while no replica responds.
      errorPage: down.html
