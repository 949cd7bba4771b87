// An image of MongoDB, with the paths, user and variables of the official one. Python's driver takes the place of mongosh.

import { type Image, userLayer } from '../images/image.ts';

export const mongo: Image = {
  name: 'mongo:8.0',
  debian: 'bookworm',
  layers: [
    userLayer('mongodb', 999, '/data/db'),
    {
      packages: ['python3-pymongo'],
      conda: { '/opt/mongodb': 'mongodb-8.0' },
      script: `rm -r /opt/mongodb/{bin/mongos,include}
        ln -s /opt/mongodb/bin/mongod /usr/local/bin/
        install -d -o mongodb -g mongodb /data/db /data/configdb`,
    },
  ],
  entrypoint: 'mongodb/entrypoint.sh',
  command: ['mongod'],
  volumes: ['/data/db', '/data/configdb'],
  ports: ['27017/tcp'],
};
