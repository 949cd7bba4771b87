services:
  vpn:
    image: registry.example.org/vpn:1
    container_name: Home_VPN
    hostname: gateway
    user: 1000:1000
    group_add: [video, 44]
    working_dir: /work/
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    privileged: false
    security_opt: ["no-new-privileges:true"]
    sysctls: [net.ipv4.ip_forward=1]
    ulimits: { nproc: 512, nofile: { soft: 1024, hard: 4096 }, memlock: -1 }
    shm_size: 1.5gb
    init: true
    tty: true
    stdin_open: true
    dns: [192.0.2.53]
    dns_search: home.arpa
    extra_hosts: ["host.docker.internal:host-gateway", "six=[2001:db8::1]"]
    devices: [/dev/net/tun, "/dev/ttyUSB0:/dev/zigbee:rw"]
    tmpfs: ["/run:size=64m"]
    stop_signal: SIGQUIT
    stop_grace_period: 1m30s
    pull_policy: always
    cpus: 0.5
    mem_limit: 512m
    mem_reservation: 128m
    pids_limit: 100
    logging: { driver: local }
    ports:
      - 53:53
      - 53:53/udp
      - 6881-6883:7881-7883
      - 8000-8010:80
      - "[::1]:8081:81"
      - "9000"
      - { target: 443, published: "8443", host_ip: 127.0.0.1, name: https }
    expose: ["5000-5002", 514/udp]
    networks: { front: { aliases: [exit], ipv4_address: 172.30.0.5 } }
  loader:
    image: registry.example.org/app:1
    network_mode: service:vpn
    pid: service:vpn
    restart: on-failure:3
    volumes:
      - /scratch
      - ~/films:/films:ro,z
      - local:/local
      - { type: volume, source: data, target: /part, read_only: true, volume: { subpath: a/b } }
      - { type: tmpfs, target: /cache, tmpfs: { size: 1m, mode: 01777 } }
    healthcheck: { disable: true }
  model:
    image: registry.example.org/app:1
    links: ["vpn:tunnel"]
    volumes_from: ["loader:ro"]
    networks: [back]
    deploy:
      replicas: 2
      restart_policy: { condition: any, delay: 5s }
      resources:
        limits: { cpus: "2", memory: 1G }
        reservations: { cpus: "0.25", devices: [{ driver: nvidia, count: 2, capabilities: [gpu] }] }
    healthcheck: { test: curl -f localhost, start_period: 10m, interval: 1d }
  monitor:
    image: registry.example.org/app:1
    network_mode: host
    ipc: host
    ports: ["9100:9100"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock", "/:/host:ro,rslave"]
networks:
  front: { ipam: { config: [{ subnet: 172.30.0.0/24 }] } }
  back: { internal: true }
volumes:
  data:
  local: { driver: local, driver_opts: { type: none, o: bind, device: /srv/local } }
