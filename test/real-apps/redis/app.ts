// Redis with an append-only file. It gets strings through redis-cli.

import assert from 'node:assert/strict';
import { contentOf, type Data, digestOf, overwrite, type RealApp, type Site } from '../app.ts';
import { runClient } from '../clients.ts';
import { redisImage } from './images.ts';

const cli = ({ address }: Site, ...command: readonly string[]): Promise<string> =>
  runClient(redisImage, 'redis-cli', '-e', '-h', address, ...command);

const digests = (pairs: readonly (readonly [string, string])[]): Data =>
  Object.fromEntries(pairs.map(([key, value]) => [key, digestOf(value)]));

export const redis: RealApp = {
  name: 'redis',
  images: [redisImage],
  // It refuses this command while it loads its data.
  probe: (site) => cli(site, 'DBSIZE'),
  async write(site, batch) {
    const keys = ['latest', ...Array.from({ length: 20 }, (_, index) => `${batch}:${index}`)];
    const pairs = keys.map((key) => [key, contentOf(`${batch} ${key}`, 2_000)] as const);
    assert.equal(await cli(site, 'MSET', ...pairs.flat()), 'OK');
    return digests(pairs);
  },
  async read(site) {
    const keys = (await cli(site, 'KEYS', '*')).split('\n');
    const values = (await cli(site, 'MGET', ...keys)).split('\n');
    return digests(keys.map((key, index) => [key, values[index] ?? '']));
  },
  checks: [
    {
      name: 'redis-check-aof',
      run: (site) => site.exec('db', 'redis-check-aof appendonlydir/appendonly.aof.manifest'),
      damage: {
        service: 'db',
        script: overwrite('$(ls appendonlydir/*.incr.aof)', 20),
        finding: /is not valid/,
      },
    },
  ],
};
