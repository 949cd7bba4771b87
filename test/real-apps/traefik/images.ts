// An image of Traefik, with the program that `.ci/install traefik` has fetched.

import type { Image } from '../images/image.ts';

export const traefikImage: Image = {
  name: 'traefik:3',
  debian: 'bookworm',
  layers: [
    { conda: { '/opt/traefik': '../traefik' }, script: 'ln -s /opt/traefik/bin/traefik /usr/local/bin/' },
  ],
  entrypoint: 'traefik/entrypoint.sh',
  command: ['traefik'],
  ports: ['80/tcp'],
};
