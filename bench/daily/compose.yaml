# The app of the daily benchmark.
x-orion: { everySeconds: 600 }

x-service: &service
  image: ${IMAGE:-REGISTRY_IMAGE}
  restart: always
  command: [sh, -c, 'trap exit TERM; echo ready; sleep 99999 & wait']

services:
  web:
    <<: *service
    command:
      - sh
      - -c
      - |
        trap exit TERM
        echo "version $$(cat /version) with theme $$THEME" > /data/started
        busybox seq 100000 | busybox sed 's/.*/line & of a log that has a usual length, with some more words/'
        sleep 99999 & wait
    environment: { THEME: '${THEME:-0}' }
    depends_on: [db]
    volumes: ['data:/data']
  db: { <<: *service, volumes: ['db:/data'] }
  worker: { <<: *service, depends_on: [db] }

volumes: { data: {}, db: {} }
