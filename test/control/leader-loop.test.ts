// The base of the leader's controllers.

import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import { LeaderLoop } from '../../src/server/control/leader-loop.ts';

class Loop extends LeaderLoop {
  readonly steps: { readonly term: number; readonly fail: (error: Error) => void }[] = [];

  protected next(term: number): () => Promise<unknown> {
    return () => new Promise((_resolve, fail) => this.steps.push({ term, fail }));
  }
}

test('a loop runs one step at a time, only while leading, and reports unexpected errors', async () => {
  const errors: unknown[] = [];
  const bug = new Error('bug');
  const loop = new Loop((error) => errors.push(error));
  loop.tick();
  loop.start(3);
  loop.tick();
  loop.stop();
  loop.start(4);
  loop.tick();
  expect(loop.steps).toHaveLength(1);
  loop.steps[0]?.fail(new OrionError('NO_LEADER', 'deposed'));
  await settle();
  loop.tick();
  loop.steps[1]?.fail(bug);
  await settle();
  loop.stop();
  loop.tick();
  expect(loop.steps.map(({ term }) => term)).toEqual([3, 4]);
  expect(errors).toEqual([bug]);
});
