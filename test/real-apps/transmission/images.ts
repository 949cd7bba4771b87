// Images of Transmission and OpenVPN. Neither has an official one, so they follow the conventions of the popular ones.

import { type Image, userLayer } from '../images/image.ts';

const transmission: Image = {
  name: 'transmission:3.00',
  debian: 'bookworm',
  layers: [userLayer('transmission', 911, '/config'), { packages: ['transmission-daemon'] }],
  entrypoint: 'transmission/transmission-entrypoint.sh',
  command: ['transmission-daemon'],
  volumes: ['/config'],
  ports: ['9091/tcp', '51413/tcp', '51413/udp'],
};

const openvpn: Image = {
  name: 'openvpn:2.6',
  debian: 'bookworm',
  layers: [{ packages: ['openvpn', 'busybox'] }],
  entrypoint: 'transmission/openvpn-entrypoint.sh',
  command: ['openvpn'],
  healthcheck: 'busybox ip -4 address show tun0 | grep -q inet',
};

const rebuilt: Image = { ...transmission, name: 'transmission:3.00-r2', env: { BUILD: '2' } };

export const images = [transmission, rebuilt, openvpn];
