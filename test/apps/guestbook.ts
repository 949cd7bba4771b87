// A Compose app of a web server, PostgreSQL and Redis (guestbook/compose.yaml), and its images.

import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import { postgresImage, redisImage, type TestImage } from './images.ts';

export const guestbookDirectory = join(projectRoot, 'test/apps/guestbook');
export const guestbookPort = 8_090;
export const guestbookPassword = 'Kx7mQ2vLp9Tz';

const clients = Object.entries({ ...postgresImage.programs, ...redisImage.programs }).filter(([path]) =>
  /\/(psql|redis-cli)$/.test(path),
);

/** busybox's web server, with the clients of both databases. */
const webImage: TestImage = {
  isAvailable: postgresImage.isAvailable && redisImage.isAvailable,
  user: { name: 'web', id: 1_000, home: '/tmp' },
  volumes: [],
  programs: Object.fromEntries(
    clients.map(([path, from]) => [path.replace(/.*\//, '/usr/local/bin/'), from]),
  ),
  entry: 'exec "$@"',
  config: ['ENV PATH=/usr/local/bin:/bin'],
};

/** By the part of their name after `localhost/guestbook-`. */
export const guestbookImages = { web: webImage, postgres: postgresImage, redis: redisImage };

export const guestbookImageName = (part: string): string => `localhost/guestbook-${part}:1`;

/** The counts in a response of /cgi-bin/visit. Throws unless both databases have responded. */
export function visitsIn(response: string): readonly [postgres: number, redis: number] {
  const [, postgres, redis] = /^postgres=(\d+) redis=(\d+)$/.exec(response) ?? [];
  if (postgres === undefined) throw new Error(`a database did not respond: ${response}`);
  return [Number(postgres), Number(redis)];
}
