# Joins a NAS to a secure cluster. The first start uses the invitation; later starts use the credentials in the volume.
name: orion-nas

services:
  orion:
    image: localhost/orion:0.6.0
    pull_policy: never
    command:
      - cluster
      - join
      - --foreground
      - --data-dir=/var/lib/orion/data
      - --id=${NODE_NAME:-nas}
      - ${INVITATION:?set it in .env to the output of orion cluster invite --agent}
    # Other machines connect to ports that the agent chooses.
    network_mode: host
    volumes: ['data:/var/lib/orion']
    init: true
    restart: unless-stopped
    stop_grace_period: 30s
    cap_drop: [ALL]
    security_opt: [no-new-privileges]

volumes:
  data:
