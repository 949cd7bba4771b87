// Requests give way to a burst of new connections, but not for long.

import { setImmediate as turn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { AcceptPriority } from '../../../src/proxy/http/accept-priority.ts';
import { httpLimits } from '../../../src/proxy/http/limits.ts';

test('requests start in order after the first turn without a new connection', async () => {
  const priority = new AcceptPriority();
  const started: number[] = [];
  for (const request of [1, 2, 3]) {
    priority.onAccept();
    priority.schedule(() => started.push(request));
    await turn();
  }
  expect(started).toEqual([]);
  await turn();
  priority.schedule(() => started.push(4));
  expect(started).toEqual([1, 2, 3, 4]);
});

test('a flood of connections cannot starve requests', async () => {
  const priority = new AcceptPriority();
  const start = vi.fn<() => void>();
  priority.onAccept();
  priority.schedule(start);
  for (let turns = 0; turns < httpLimits.acceptTurnsMax; turns += 1) {
    priority.onAccept();
    await turn();
  }
  expect(start).toHaveBeenCalledOnce();
});
