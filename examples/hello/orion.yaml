# The smallest service: `orion apply -f examples/hello/orion.yaml`.
apiVersion: orion/v1
kind: Config
metadata:
  name: hello
  description: A web service that says which replica it is
spec:
  services:
    - name: hello
      # Every node gets the files of this directory. To deploy a change to server.js, apply this file again.
      source: .
      runtime: node
      entry: server.js
      replicas: 2
      ports:
        # Without a number the agent chooses one for each replica, and passes it in PORT.
        - name: http
      env:
        GREETING: Hello
      stop:
        graceSeconds: 5
