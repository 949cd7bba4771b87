// When the leader tells agents to provide NAME.orion, with the real state.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { namesKey } from '../../src/model/network/network-rows.ts';
import { keysOfChange, networkKeys, networkRow } from '../../src/server/dispatcher/network.ts';
import { applyingJobs } from '../protocol/job-manifests.ts';
import { applying, Lab } from '../state/lab.ts';

const web = applying('web', { web: { ports: [{ name: 'http' }] } });
const backup = (target: string): CommandBody => applyingJobs({ backup: { command: ['backup', target] } });

/** A cluster with a service and a job from before level 3. `after` runs a command, and returns whether agents then have the row. */
function upgraded(): { lab: Lab; after: (body: CommandBody) => boolean } {
  const lab = new Lab();
  lab.raiseLevel(2);
  let isSent = false;
  const after = (body: CommandBody): boolean => {
    const { appliedIndex } = lab.state;
    expect(lab.run(body).kind).not.toBe('refused');
    const keys = [...lab.state.changesSince(appliedIndex)].flatMap(({ changes }) =>
      changes.flatMap(keysOfChange),
    );
    if (keys.includes(namesKey)) isSent = networkRow(namesKey, lab.state) !== undefined;
    return isSent;
  };
  expect([after(web), after(backup('a'))]).toEqual([false, false]);
  lab.raiseLevel(3);
  return { lab, after };
}

test('an upgrade, unchanged manifests and runs of older jobs do not turn names on', () => {
  const { lab, after } = upgraded();
  expect([web, backup('a'), { kind: 'job.run', name: 'backup' } as const].map(after)).toEqual([
    false,
    false,
    false,
  ]);
  expect(networkRow(namesKey, lab.state)).toBeUndefined();
});

test.each<[string, CommandBody, CommandBody]>([
  ['a new service without ports', applying('new', { new: {} }), { kind: 'service.delete', name: 'new' }],
  ['a restarted service', { kind: 'service.restart', name: 'web' }, { kind: 'service.delete', name: 'web' }],
  [
    'a new job that does not run',
    applyingJobs({ new: {} }, { owner: 'new' }),
    { kind: 'job.delete', name: 'new' },
  ],
  ['a changed job', backup('b'), { kind: 'job.delete', name: 'backup' }],
])('%s turns names on until it is deleted', (_, change, deletion) => {
  const { lab, after } = upgraded();
  expect(after(change)).toBe(true);
  expect(networkKeys(lab.state)).toContain(namesKey); // for the next leader
  expect(after(deletion)).toBe(false);
});
