# A WebAssembly component that serves HTTP, and sleeps while it is unused. In this directory:
#   npx @bytecodealliance/jco@1.42.0 componentize app.js --wit app.wit --out app.wasm
#   orion apply -f orion.yaml
# Then open http://greeter.localhost on the port on which the node serves routes.
apiVersion: orion/v1
kind: Config
metadata:
  name: greeter
spec:
  services:
    - name: greeter
      source: .
      entry: app.wasm
      ports: [{ name: http }]
      wasm: { timeoutSeconds: 5 }
      health:
        ready: { http: / }
      scale: { min: 0, max: 1 }
  routes:
    - host: greeter.localhost
      service: greeter
