// Collects the logs that a release's own tests apply, for record-log.ts: they have every kind of command, with its refusals. In a checkout of
// that release, add this file to `setupFiles` in test/vitest.config.ts, and run the short tests that apply commands, at least
// those of test/{alerts,api,control,deploy,federation,git,importing,plugins,security,state} that reach its level. Those that spy on apply
// may fail. It writes tested-logs.jsonl.

import { appendFileSync } from 'node:fs';
import { afterEach, beforeEach, vi } from 'vitest';
import { State } from '../../src/server/state/state.ts';

const entriesMax = 150;

beforeEach(() => void vi.spyOn(State.prototype, 'apply'));

afterEach(() => {
  const spy = vi.spyOn(State.prototype, 'apply');
  const logs = new Map<unknown, unknown[]>();
  for (const [call, [entry]] of spy.mock.calls.entries()) {
    const state = spy.mock.contexts[call];
    if (entry.index === 1) logs.set(state, []);
    if (entry.index <= entriesMax) logs.get(state)?.push(entry);
  }
  spy.mockRestore();
  // A property test makes hundreds.
  for (const log of [...logs.values()].slice(0, 5))
    appendFileSync('tested-logs.jsonl', `${JSON.stringify(log)}\n`);
});
