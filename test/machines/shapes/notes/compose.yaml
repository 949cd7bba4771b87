# A worker that saves its work in a database when it is asked to stop, a server that exits with status 0 then, and a one-off container.
services:
  db:
    image: localhost/guestbook-web:1
    command: [sh, -c, 'echo saved > /tmp/index.html; trap "exit 0" TERM; httpd -p 5432 -h /tmp; sleep 9999 & wait']
  worker:
    image: localhost/guestbook-web:1
    user: root
    restart: unless-stopped
    depends_on: [db]
    volumes: ['./log:/log']
    stop_grace_period: 1m
    command:
      - sh
      - -c
      - |
        ask() { busybox timeout 20 wget -qO- http://db:5432; }
        trap 'sleep 5; echo "stop: $$(ask)" >> /log/worker; exit' TERM
        until ask; do sleep 1; done
        echo start >> /log/worker
        sleep 9999 & wait
  once:
    image: localhost/guestbook-web:1
    user: root
    volumes: ['./log:/log']
    command: [sh, -c, 'echo ran >> /log/once']
