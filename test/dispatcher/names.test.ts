// When the leader tells agents to provide NAME.orion, with the real state.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { namesKey } from '../../src/model/network/network-rows.ts';
import { keysOfChange, networkKeys, networkRow } from '../../src/server/dispatcher/network.ts';
import { applyingJobs } from '../protocol/job-manifests.ts';
import { applying, Lab } from '../state/lab.ts';

const backup = applyingJobs({ backup: { command: ['backup'] } });

test.each<[string, CommandBody, CommandBody]>([
  ['a service without ports', applying('web', { web: {} }), { kind: 'service.delete', name: 'web' }],
  ['a job that does not run', backup, { kind: 'job.delete', name: 'backup' }],
])('%s turns names on until it is deleted', (_, change, deletion) => {
  const lab = new Lab();
  const rowAfter = (body: CommandBody): unknown => {
    expect(lab.entry(body).changes.flatMap(keysOfChange)).toContain(namesKey);
    return networkRow(namesKey, lab.state);
  };
  expect(rowAfter(change)).toBeDefined();
  expect(networkKeys(lab.state)).toContain(namesKey); // for the next leader
  expect(rowAfter(deletion)).toBeUndefined();
});
