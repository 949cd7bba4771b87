// Images of Gitea and PostgreSQL, with the paths, users and variables of the official ones. Gitea has no SSH server.

import { defaultPath, type Image, type Layer, userLayer } from '../images/image.ts';

const postgres = (major: number, programs: Layer, volume: string, data: string): Image => ({
  name: `postgres:${major}`,
  debian: 'bookworm',
  layers: [
    userLayer('postgres', 999, '/var/lib/postgresql'),
    programs,
    {
      script: `install -d -o postgres -g postgres -m 1777 /var/run/postgresql /var/lib/postgresql ${volume}`,
    },
  ],
  entrypoint: 'gitea/postgres-entrypoint.sh',
  command: ['postgres'],
  env: {
    PATH: `${defaultPath}:/usr/lib/postgresql/${major}/bin`,
    LANG: 'C.UTF-8',
    PG_MAJOR: String(major),
    PGDATA: data,
  },
  volumes: [volume],
  ports: ['5432/tcp'],
  stopSignal: 'SIGINT',
});

const postgres15: Layer = {
  packages: ['postgresql-15'],
  // The compiler for queries is half of the layer.
  script: `pg_dropcluster 15 main
    rm -r /usr/lib/postgresql/15/lib/{bitcode,llvmjit*} /usr/lib/*/lib{LLVM,z3}*`,
};

const postgres18: Layer = { conda: { '/usr/lib/postgresql/18': 'postgresql-18' } };

const gitea = (version: string): Image => ({
  name: `gitea:${version}`,
  debian: 'bookworm',
  layers: [
    userLayer('git', 1_000, '/data/git'),
    { packages: ['git'] },
    { conda: { '/app/gitea': `gitea-${version}` }, script: 'ln -s /app/gitea/bin/gitea /usr/local/bin/' },
  ],
  entrypoint: 'gitea/gitea-entrypoint.sh',
  command: ['gitea', 'web'],
  env: { USER: 'git', GITEA_CUSTOM: '/data/gitea', GITEA_WORK_DIR: '/data/gitea' },
  volumes: ['/data'],
  ports: ['22/tcp', '3000/tcp'],
});

export const images = [
  gitea('1.25.4'),
  gitea('1.25.5'),
  postgres(15, postgres15, '/var/lib/postgresql/data', '/var/lib/postgresql/data'),
  // Since 18, each major version has its own directory in the volume.
  postgres(18, postgres18, '/var/lib/postgresql', '/var/lib/postgresql/18/docker'),
];
