// An image of Redis, with the paths and user of the official one.

import { type Image, userLayer } from '../images/image.ts';

export const redisImage: Image = {
  name: 'redis:7.0',
  debian: 'bookworm',
  layers: [
    userLayer('redis', 999, '/data'),
    { packages: ['redis-server'], script: 'install -d -o redis -g redis /data' },
  ],
  entrypoint: 'redis/entrypoint.sh',
  command: ['redis-server'],
  volumes: ['/data'],
  ports: ['6379/tcp'],
  workingDirectory: '/data',
};
