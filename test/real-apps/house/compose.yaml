# The servers of a house. Each writes the addresses of its clients to a log in the volume.
x-orion:
  failover: { afterSeconds: 10 }
x-server: &server
  image: ${REGISTRY}/house:1
  volumes: ['log:/log']
  restart: unless-stopped
  stop_grace_period: 2s
services:
  dns:
    <<: *server
    command: dnsmasq --keep-in-foreground
    ports: ['53:53', '53:53/udp']
  web:
    <<: *server
    command: nginx -c /etc/house/nginx.conf
    ports: ['8080:80']
  files:
    <<: *server
    command: smbd --foreground --no-process-group --configfile /etc/house/smb.conf
    ports: ['445:445']
volumes:
  log:
