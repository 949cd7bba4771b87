// How long a replica waits for the leader to have the other groups of its app kept.

import { expect, onTestFinished, test, vi } from 'vitest';
import type { Launch } from '../../../agent/replicas/step.ts';
import { OtherGroups } from '../../../agent/volumes/history/other-groups.ts';
import type { KeepProgress } from '../../../src/protocol/agent/keeping.ts';

const request = { assignmentId: 'web-0', rollout: '2026-01-02T00:00:00.000Z', stage: 'final' } as const;
const launch = {
  isWanted: () => true,
  waitFor: (_what: string, work: Promise<unknown>) => work,
  onProgress: () => {},
} as unknown as Launch;

test.each<[string, Partial<KeepProgress> | undefined, boolean, boolean]>([
  ['a new tag waits for a leader', undefined, false, true],
  ['a new tag waits for an unavailable volume', { unavailable: ['db'] }, false, true],
  ['a new tag gives up if no old version runs', { unavailable: ['db'], isAlone: true }, false, false],
  ['an urgent start waits for a long copy', {}, true, true],
  ['an urgent start gives up without a leader', undefined, true, false],
  ['an urgent start gives up on an unavailable volume', { unavailable: ['db'] }, true, false],
  ['the end of the early stage releases no start', { stage: 'early', isDone: true }, false, true],
])('%s', async (_, response, isUrgent, waits) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const respond = (more: Partial<KeepProgress>): void =>
    groups.onProgress({ ...request, isDone: false, unavailable: [], isAlone: false, ...more });
  const groups = new OtherGroups(() => response && respond(response));
  const kept = groups.keep(launch, request, { isUrgent });
  await vi.advanceTimersByTimeAsync(600_000);
  respond({ isDone: true });
  expect([await kept, vi.getTimerCount()]).toEqual([
    waits ? undefined : expect.stringContaining('try again'),
    0,
  ]);
});
