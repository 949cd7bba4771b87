# Three peers and an agent, for trying orion on one machine. The cluster has no authentication, so its ports are published
# only on loopback, and its containers have no privileges.
name: orion-try

x-orion: &orion
  image: localhost/orion:0.6.0
  pull_policy: never
  init: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  environment:
    ORION_PEERS: http://peer-1:6060,http://peer-2:6060,http://peer-3:6060

services:
  peer-1:
    <<: *orion
    command: peer start --config /etc/cluster.toml --id peer-1 --data-dir /var/lib/orion/peer
    volumes: ['peer-1:/var/lib/orion', './cluster.toml:/etc/cluster.toml:ro,z']
    ports: ['127.0.0.1:6060:6060']
  peer-2:
    <<: *orion
    command: peer start --config /etc/cluster.toml --id peer-2 --data-dir /var/lib/orion/peer
    volumes: ['peer-2:/var/lib/orion', './cluster.toml:/etc/cluster.toml:ro,z']
  peer-3:
    <<: *orion
    command: peer start --config /etc/cluster.toml --id peer-3 --data-dir /var/lib/orion/peer
    volumes: ['peer-3:/var/lib/orion', './cluster.toml:/etc/cluster.toml:ro,z']
  agent:
    <<: *orion
    command: >-
      agent start --node-id node-1 --data-dir /var/lib/orion/agent --http-port 8080
      --insecure --peers http://peer-1:6060,http://peer-2:6060,http://peer-3:6060
    volumes: ['agent:/var/lib/orion']
    ports: ['127.0.0.1:8080:8080']

volumes:
  peer-1:
  peer-2:
  peer-3:
  agent:
