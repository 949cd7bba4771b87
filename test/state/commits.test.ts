// The commits of revisions and jobs.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { boundedCommit, type Commit, commitSchema } from '../../src/model/commit.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { Lab } from './lab.ts';

const commitOf = (digit: string): Commit => ({
  id: digit.repeat(40),
  author: 'Ada',
  message: `Change ${digit}`,
});
const [first, second] = [commitOf('1'), commitOf('2')];

function applying(commit: Commit | undefined, fields: object = {}): CommandBody & { kind: 'manifest.apply' } {
  const program = { path: '/srv/shop', entry: 'main.js' };
  const spec = {
    services: [
      { name: 'web', ...program, ...fields },
      { name: 'db', ...program },
    ],
    jobs: [{ name: 'report', ...program, ...fields }],
  };
  const text = JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'shop', commit },
    spec,
  });
  const manifests = parseManifests(renderManifests(parseManifests(text, 'json')), 'json');
  return { kind: 'manifest.apply', manifests, prune: false };
}

function deployed(): Lab {
  const lab = new Lab();
  lab.register('a');
  lab.run(applying(first));
  return lab;
}

const history = (lab: Lab, service = 'web'): unknown[] =>
  lab.state.revisionsOf(service).map(({ commit }) => commit);
const jobCommit = (lab: Lab): unknown => lab.state.table('job').get('report')?.status.commit;
const variable = (lab: Lab, service = 'web'): unknown =>
  lab.assignment(lab.place(service, 0, 'a')).spec.workload.env['ORION_COMMIT'];

test('only what a commit changes records it', () => {
  const lab = deployed();
  lab.run(applying(second, { args: ['2'] }));
  expect([history(lab), history(lab, 'db'), jobCommit(lab)]).toEqual([[first, second], [first], second]);
  expect([variable(lab), variable(lab, 'db')]).toEqual([second.id, first.id]);
});

test('a restart keeps the commit, and an undo returns to the earlier one', () => {
  const lab = deployed();
  lab.run(applying(second, { args: ['2'] }));
  lab.run({ kind: 'service.restart', name: 'web' });
  lab.run({ kind: 'service.undo', name: 'web' });
  expect(history(lab)).toEqual([first, second, second, first]);
  expect(variable(lab)).toBe(first.id);
});

test('a manual change keeps the commit until it changes the code', () => {
  const lab = deployed();
  lab.run(applying(undefined, { env: { DEBUG: '1' } }));
  expect(jobCommit(lab)).toEqual(first);
  lab.run(applying(undefined, { path: '/srv/other' }));
  expect([history(lab), jobCommit(lab), variable(lab)]).toEqual([
    [first, first, undefined],
    undefined,
    undefined,
  ]);
});

test.each([
  ['Subject\r\n\nBody', 'Subject'],
  ['a\u001B[2J\u202Eb', 'a [2J b'],
  [`${'x'.repeat(199)}🙂 more`, 'x'.repeat(199)],
])('a message becomes one short, printable line (%#)', (message, line) => {
  expect(commitSchema.safeParse({ ...first, message }).success).toBe(false);
  expect(commitSchema.parse(boundedCommit({ ...first, message })).message).toBe(line);
});
