// One image with dnsmasq, nginx and Samba, and a client for each. test/machines/ports.ts runs them.

import type { Image } from '../images/image.ts';

export const houseImage: Image = {
  name: 'house:1',
  debian: 'bookworm',
  layers: [
    { packages: ['dnsmasq-base', 'nginx-light', 'samba', 'bind9-dnsutils', 'curl', 'smbclient'] },
    {
      files: {
        '/etc/dnsmasq.conf': 'house/dnsmasq.conf',
        '/etc/house/nginx.conf': 'house/nginx.conf',
        '/etc/house/smb.conf': 'house/smb.conf',
        '/etc/house/who.conf': 'house/who.conf',
        '/usr/local/bin/visit': 'house/visit.sh',
      },
      script: 'mkdir /srv/public; echo hello > /srv/public/hello',
    },
  ],
  entrypoint: 'house/entrypoint.sh',
  command: ['sleep', 'infinity'],
};
