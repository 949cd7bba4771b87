# Samba shares what Transmission has downloaded.
services:
  samba:
    image: ${REGISTRY}/house:1
    command: smbd --foreground --no-process-group --configfile /etc/house/smb.conf
    ports: ['445:445']
    volumes: ['./log:/log', '../transmission/downloads/complete:/srv/public:ro']
    restart: unless-stopped
