// When the agent lets restic remove locks, with a target that fails to serve them.

import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { removeStaleLocks } from '../../agent/volume-backups/locks.ts';
import type { Restic } from '../../agent/volume-backups/restic.ts';

test.each([
  ['is live, and can be read', 0, false],
  ['is live, and can be read only at the second attempt', 1, false],
  ['can never be read', Number.POSITIVE_INFINITY, true],
])('the lock of another machine with this host name %s', async (_, failures, unlocks) => {
  const commands: (string | undefined)[] = [];
  const restic: Restic = async ([command], { onLine }) => {
    commands.push(command);
    if (command === 'list') onLine?.('a'.repeat(64));
    if (command !== 'cat') return;
    if (commands.filter((one) => one === 'cat').length <= failures) throw new Error('502 Bad Gateway');
    onLine?.(JSON.stringify({ time: new Date().toISOString(), hostname: hostname(), pid: 7 }));
  };
  await removeStaleLocks(restic, '/absent/writer', new AbortController().signal);
  expect(commands.includes('unlock')).toBe(unlocks);
});
