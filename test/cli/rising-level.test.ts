// Writes to a cluster that has just started, or runs peers of several versions.

import { expect, test } from 'vitest';
import { awaitLevel, onceLevelRises } from '../../src/cli/commands/services/rising-level.ts';
import type { OrionClient } from '../../src/client/index.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { timeSkipper } from '../skip-time.ts';

/** Tries of a write that is refused twice, first after a long upload, with peers that support `levels`. */
async function triesWith(levels: readonly (number | null)[]): Promise<number> {
  const view = { level: { active: 1, supported: 2 }, peers: levels.map((level) => ({ level })) };
  const client = { cluster: () => Promise.resolve(view) } as unknown as OrionClient;
  const skip = timeSkipper();
  let tries = 0;
  const write = (): Promise<number> => {
    tries += 1;
    if (tries === 1) skip(60_000);
    if (tries <= 2) return Promise.reject(new OrionError('LEVEL_TOO_LOW', `try ${tries}`));
    return Promise.resolve(tries);
  };
  return onceLevelRises(client, write);
}

test('a write waits for the level of a new cluster, also while a peer is starting', async () => {
  expect(await triesWith([2, 2, null])).toBe(3);
});

test('a write that waits for an upgrade fails at once', async () => {
  await expect(triesWith([2, 1, 2])).rejects.toThrow('try 1');
});

test.each([
  ['waits for a new cluster', null, 2],
  ['does not wait for an upgrade', 3, 1],
])('a command that plans by the level %s', async (_, other, reads) => {
  const levels = [1, 4];
  const cluster = async () => ({
    level: { active: levels.shift(), supported: 4 },
    peers: [{ level: other }],
  });
  await awaitLevel({ cluster } as unknown as OrionClient, 4);
  expect(2 - levels.length).toBe(reads);
});
