// Images of PostgreSQL, Redis, Gitea, Caddy, HAProxy, nginx and Traefik for tests without a registry. Each has the real program, and the variables, paths and
// user that the official image documents.
//
//   loadImage(lab.node.engine, postgresImage, 'docker.io/library/postgres:17');
//
// PostgreSQL is that of this machine. `.ci/install` puts the others below ORION_TEST_PROGRAMS.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import type { LabEngine } from './engines.ts';

export interface TestImage {
  /** Whether this machine has its programs. */
  readonly isAvailable: boolean;
  readonly user: { readonly name: string; readonly id: number; readonly home: string };
  /** Directories that belong to the user. */
  readonly volumes: readonly string[];
  /** By path in the image: programs and modules, which bring their libraries. */
  readonly programs: Readonly<Record<string, string>>;
  /** Copied to the same path. */
  readonly data?: readonly string[];
  /** The shell script /usr/local/bin/docker-entrypoint.sh. `as_user` replaces the shell by a command of the user. */
  readonly entry: string;
  /** Further lines of a Dockerfile. */
  readonly config: readonly string[];
}

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const redisRoot = join(programs, 'redis');
const giteaProgram = join(programs, 'gitea/bin/gitea');
const caddyProgram = join(programs, 'caddy/usr/bin/caddy');
const nginxProgram = join(programs, 'nginx/usr/sbin/nginx');
const traefikProgram = join(programs, 'traefik/bin/traefik');
const postgresRoot = '/usr/lib/postgresql';
const postgresVersion = fs.existsSync(postgresRoot)
  ? fs.readdirSync(postgresRoot).toSorted().at(-1)
  : undefined;
const postgresHome = `${postgresRoot}/${postgresVersion}`;

const inPlace = (paths: readonly string[]): Record<string, string> =>
  Object.fromEntries(paths.map((path) => [path, path]));

export const postgresImage: TestImage = {
  isAvailable: postgresVersion !== undefined,
  user: { name: 'postgres', id: 999, home: '/var/lib/postgresql' },
  volumes: ['/var/lib/postgresql/data'],
  programs: inPlace([
    ...['initdb', 'postgres', 'psql', 'pg_isready'].map((name) => `${postgresHome}/bin/${name}`),
    ...['plpgsql', 'dict_snowball'].map((name) => `${postgresHome}/lib/${name}.so`),
  ]),
  data: [`/usr/share/postgresql/${postgresVersion}`, '/usr/share/zoneinfo/UTC'],
  entry: `case "$1" in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  mkdir -p "$PGDATA" /var/run/postgresql
  chown -R postgres "$PGDATA" /var/run/postgresql
  as_user "$0" "$@"
fi
chmod 700 "$PGDATA"
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  user=\${POSTGRES_USER:-postgres}
  database=\${POSTGRES_DB:-$user}
  echo "\${POSTGRES_PASSWORD:?a new database needs a password}" > /tmp/password
  initdb --no-sync --encoding UTF8 --auth trust --username "$user" --pwfile /tmp/password
  rm /tmp/password
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
  [ "$database" = postgres ] || echo "create database \\"$database\\"" | postgres --single postgres
fi
exec "$@"`,
  config: [
    `ENV PATH=${postgresHome}/bin:/usr/local/bin:/bin`,
    'ENV PGDATA=/var/lib/postgresql/data',
    'CMD ["postgres"]',
  ],
};

export const redisImage: TestImage = {
  isAvailable: fs.existsSync(join(redisRoot, 'usr/bin/redis-cli')),
  user: { name: 'redis', id: 999, home: '/data' },
  volumes: ['/data'],
  programs: {
    // Debian's redis-server is a link to this program, which acts by its name.
    '/usr/local/bin/redis-server': join(redisRoot, 'usr/bin/redis-check-rdb'),
    '/usr/local/bin/redis-cli': join(redisRoot, 'usr/bin/redis-cli'),
  },
  entry: `case "$1" in -* | *.conf) set -- redis-server "$@" ;; esac
[ "$1" = redis-server ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  chown -R redis .
  as_user "$0" "$@"
fi
# The official image is compiled without protected mode.
exec "$@" --protected-mode no`,
  config: ['ENV PATH=/usr/local/bin:/bin', 'WORKDIR /data', 'CMD ["redis-server"]'],
};

/** The rootless one. It has no `git-upload-pack`, so it serves no clones. */
export const giteaImage: TestImage = {
  isAvailable: fs.existsSync(giteaProgram),
  user: { name: 'git', id: 1_000, home: '/var/lib/gitea/git' },
  volumes: ['/var/lib/gitea', '/etc/gitea'],
  programs: { '/usr/local/bin/gitea': giteaProgram, '/usr/local/bin/git': '/usr/bin/git' },
  // The official image has a wrapper that names the configuration; here a link does.
  entry: `mkdir -p "$HOME" "$GITEA_CUSTOM/conf"
ln -sf "$GITEA_APP_INI" "$GITEA_CUSTOM/conf/app.ini"
if [ ! -f "$GITEA_APP_INI" ]; then
  printf '[server]\\nAPP_DATA_PATH = %s\\nSTART_SSH_SERVER = true\\nSSH_PORT = 2222\\n' "$GITEA_WORK_DIR" > "$GITEA_APP_INI"
  env | sed -n 's/^GITEA__\\([a-z]*\\)__\\([A-Z_]*\\)=/[\\1]\\n\\2 = /p' >> "$GITEA_APP_INI"
fi
exec "$@"`,
  config: [
    'ENV PATH=/usr/local/bin:/bin',
    'ENV HOME=/var/lib/gitea/git',
    'ENV GITEA_WORK_DIR=/var/lib/gitea',
    'ENV GITEA_CUSTOM=/var/lib/gitea/custom',
    'ENV GITEA_APP_INI=/etc/gitea/app.ini',
    'USER 1000:1000',
    'WORKDIR /var/lib/gitea',
    'CMD ["gitea","web"]',
  ],
};

/** An image with one program, which runs as root. */
const imageOf = (name: string, program: string): TestImage => ({
  isAvailable: fs.existsSync(program),
  user: { name, id: 1_000, home: '/tmp' },
  volumes: [],
  programs: { [`/usr/local/bin/${name}`]: program },
  entry: `case "$1" in -*) set -- ${name} "$@" ;; esac\nexec "$@"`,
  config: ['ENV PATH=/usr/local/bin:/bin', 'EXPOSE 80'],
});

export const caddyImage = imageOf('caddy', caddyProgram);
export const haproxyImage = imageOf('haproxy', '/usr/sbin/haproxy');
export const nginxImage = imageOf('nginx', nginxProgram);
export const traefikImage = imageOf('traefik', traefikProgram);

/** Makes `image` known to `engine` under `name`. */
export function loadImage(engine: Pick<LabEngine, 'cli'>, image: TestImage, name: string): void {
  const directory = fs.mkdtempSync(join(tmpdir(), 'orion-image-'));
  try {
    const file = join(directory, 'image.tar');
    packImage(image, file);
    engine.cli('import', ...importOptions(image), file, name);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
}

/** For `podman import` or `docker import`. */
export const importOptions = ({ config, volumes }: TestImage): readonly string[] =>
  [...config, ...volumes.map((path) => `VOLUME ${path}`), 'ENTRYPOINT ["docker-entrypoint.sh"]'].flatMap(
    (line) => ['-c', line],
  );

/** Writes the files of `image` to the tar file `file`. */
export function packImage(image: TestImage, file: string): void {
  const root = `${file}.files`;
  const place = (path: string): string => {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  const all = { ...image.programs, '/usr/local/bin/setpriv': '/usr/bin/setpriv' };
  for (const [path, from] of Object.entries({ ...all, ...librariesOf(Object.values(all)) }))
    fs.copyFileSync(from, place(path));
  if (image.data !== undefined) execFileSync('cp', ['-RL', '--parents', ...image.data, root]);
  const busybox = present(findProgram('busybox'), 'busybox is installed');
  fs.copyFileSync(busybox, place('/bin/busybox'));
  for (const applet of execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n')) {
    if (applet !== 'busybox') fs.symlinkSync('busybox', place(`/bin/${applet}`));
  }
  const { name, id, home } = image.user;
  const asUser = `as_user() { exec /usr/local/bin/setpriv --reuid ${id} --regid ${id} --clear-groups "$@"; }`;
  fs.writeFileSync(
    place('/usr/local/bin/docker-entrypoint.sh'),
    `#!/bin/sh\nset -e\n${asUser}\n${image.entry}\n`,
    { mode: 0o755 },
  );
  fs.writeFileSync(
    place('/etc/passwd'),
    `root:x:0:0::/root:/bin/sh\n${name}:x:${id}:${id}::${home}:/bin/sh\n`,
  );
  fs.writeFileSync(place('/etc/group'), `root:x:0:\n${name}:x:${id}:\n`);
  fs.writeFileSync(place('/etc/nsswitch.conf'), 'hosts: files dns\n');
  for (const path of ['/tmp', ...image.volumes]) fs.mkdirSync(place(path));
  fs.chmodSync(place('/tmp'), 0o1777);
  for (const path of image.volumes) fs.chownSync(place(path), id, id);
  execFileSync('tar', ['-C', root, '-cf', file, '.']);
  fs.rmSync(root, { recursive: true });
}

/** The shared libraries of `files`, by their path in an image. */
function librariesOf(files: readonly string[]): Record<string, string> {
  const own = join(redisRoot, 'usr/lib');
  const directories = fs.existsSync(own) ? fs.readdirSync(own).map((name) => join(own, name)) : [];
  const listed = execFileSync('ldd', files, {
    encoding: 'utf8',
    env: { ...process.env, LD_LIBRARY_PATH: directories.join(':') },
  });
  return Object.fromEntries(
    (listed.match(/\/\S+(?= \(0x)/g) ?? []).map((path) => [path.replace(redisRoot, ''), path]),
  );
}
