# The shape of Home Assistant: the network of the host, files of the system, and one directory. It also writes to a single file.
services:
  home:
    container_name: homeassistant
    image: localhost/guestbook-web:1
    command: httpd -f -p 8123 -h /config
    volumes:
      - ./config:/config
      - ./history.db:/var/history.db
      - /etc/localtime:/etc/localtime:ro
      - /run/dbus:/run/dbus:ro
    network_mode: host
    stop_grace_period: 1s
    restart: unless-stopped
