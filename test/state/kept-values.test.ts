// The settings and imported secrets of revisions, and the applies that try a failed service again.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import type { Workload } from '../../src/model/objects.ts';
import { workloadUses } from '../../src/model/security/secret-uses.ts';
import type { SealedSecret } from '../../src/model/security/security.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { openSecret, passOnKey, sealSecretFor } from '../../src/platform/pki/secrets.ts';
import { valueDiffOf } from '../../src/server/api/resources/diff.ts';
import { sealedFor } from '../../src/server/security/own-secret.ts';
import { applying, FollowRig } from '../git/follow-rig.ts';
import type { Lab } from './lab.ts';
import { lockedLab } from './locked-lab.ts';

const box = newBoxKeys();
const sealedAs = (name: string, text: string): SealedSecret =>
  sealSecretFor({ generation: 1, publicKey: box.publicKey }, name, Buffer.from(text));
const staged = { staged: true } as const;

const setting = (data: string, more: object = {}): CommandBody => ({
  kind: 'setting.put',
  name: 'conf',
  data,
  ...more,
});
const secret = (text: string, more: object = {}): CommandBody => ({
  kind: 'secret.put',
  sealed: sealedAs('key', text),
  bytes: text.length,
  ...more,
});

const files = [
  { setting: 'conf', path: 'conf' },
  { secret: 'key', path: 'key' },
];
const program = (name: string, fields: object = {}): object => ({
  name,
  path: '/srv',
  runtime: 'node',
  entry: 'one.js',
  replicas: 20,
  files,
  ...fields,
});
const app = (fields: object = {}): ReturnType<typeof applying> =>
  applying('shop', { services: [program('web', fields), program('api')] });
const undo: CommandBody = { kind: 'service.undo', name: 'web' };
const abort: CommandBody = { kind: 'service.rollout', name: 'web', action: 'abort' };

function deployed(): Lab {
  const lab = lockedLab();
  lab.register('a');
  for (const command of [setting('good'), secret('good'), app()]) lab.run(command);
  lab.run(lab.saying('web', 'complete'));
  return lab;
}

/** The program and the contents of the files, as an agent gets them. */
function contentsOf(lab: Lab, workload: Workload): string {
  const secrets = workloadUses(workload).map((use) => {
    const sealed = sealedFor(lab.state, use)!;
    return openSecret(use.secret, { ...sealed, key: passOnKey(sealed, box, box.publicKey) }, box).toString();
  });
  return [workload.entry, workload.files?.[0]?.data, ...secrets].join(' ');
}

function nextWorkload(lab: Lab, name = 'web'): Workload {
  return lab.assignment(lab.place(name, lab.state.assignmentsOfService(name).length, 'a')).spec.workload;
}

const next = (lab: Lab, name?: string): string => contentsOf(lab, nextWorkload(lab, name));
const storedSecrets = (lab: Lab): number => lab.state.security.secrets().length;

function importBad(lab: Lab): void {
  for (const command of [setting('bad', staged), secret('bad', staged), app({ entry: 'two.js' })])
    lab.run(command);
}

test('staged values reach a service with its manifest, as one revision, and old replicas keep theirs', () => {
  const lab = deployed();
  const old = nextWorkload(lab);
  lab.run(setting('bad', staged));
  lab.run(secret('bad', staged));
  expect(next(lab)).toBe('one.js good good');
  lab.run(app({ entry: 'two.js' }));
  expect([next(lab), next(lab, 'api'), contentsOf(lab, old)]).toEqual([
    'two.js bad bad',
    'one.js bad bad',
    'one.js good good',
  ]);
  expect(lab.state.revisionsOf('web').map((row) => row.changedValues)).toEqual([
    undefined,
    ['setting/conf', 'secret/key'],
  ]);
});

test.each([
  ['other', 'one.js good good'],
  ['key', 'one.js good new'],
])('after an undo, an edit that brings the secret %s changes no other value', (name, expected) => {
  const lab = lockedLab();
  lab.register('a');
  const bringing = (text: string): CommandBody => ({
    ...app(),
    values: {
      secrets: [sealedAs('key', text)],
      settings: [{ name: 'conf', data: text, isGenerated: false }],
    },
  });
  for (const command of [bringing('good'), bringing('bad'), undo]) lab.run(command);
  lab.run({
    ...applying('shop', { services: [program('web', { env: { A: 'b' } })] }),
    ifMatch: lab.service('web').metadata.resourceVersion,
    values: { secrets: [sealedAs(name, 'new')], settings: [] },
  });
  expect(next(lab)).toBe(expected);
});

test('a dry run lists the values that an apply would bring back after an undo', () => {
  const lab = deployed();
  importBad(lab);
  lab.run(undo);
  const { revisions } = lab.state.dryRun(app({ env: { A: 'b' } }), lab);
  expect(revisions.flatMap(({ row }) => valueDiffOf(lab.state, row))).toMatchObject([
    { name: 'web', path: 'setting/conf' },
    { name: 'web', path: 'secret/key' },
  ]);
});

test.each([undo, abort])('$kind restores the values of one service, until the next apply', (back) => {
  const lab = deployed();
  importBad(lab);
  lab.run(back);
  expect([next(lab), next(lab, 'api')]).toEqual(['one.js good good', 'one.js bad bad']);
  lab.run({ kind: 'service.restart', name: 'web' });
  const edit = applying('shop', { services: [program('web', { entry: 'three.js' })] });
  lab.run({ ...edit, ifMatch: lab.service('web').metadata.resourceVersion });
  expect(next(lab)).toBe('three.js good good');
  expect(lab.run(app({ entry: 'three.js' }))).toMatchObject({
    changes: [{ action: 'updated' }, { action: 'unchanged' }],
  });
  expect(next(lab)).toBe('three.js bad bad');
});

test('values that come in one command with their manifest are one revision, too', () => {
  const lab = deployed();
  const deploy = (entry: string, text: string): unknown =>
    lab.run({
      ...app({ entry, files: [files[0], { secret: 'own', path: 'own' }] }),
      values: { secrets: [sealedAs('own', text)], settings: [] },
    });
  deploy('two.js', 'first');
  deploy('three.js', 'second');
  expect(next(lab)).toBe('three.js good second');
  lab.run(undo);
  expect(next(lab)).toBe('two.js good first');
});

test('a replica that starts with the last complete revision gets its values', () => {
  const lab = deployed();
  importBad(lab);
  lab.run({ ...lab.creation('web', 0, 'a'), fallback: 1 });
  const workloads = lab.state.assignmentsOfService('web').map(({ spec }) => spec.workload);
  expect(workloads.map((one) => contentsOf(lab, one))).toEqual(['one.js good good']);
});

test('the undo of an app restores a file that two services share', () => {
  const lab = deployed();
  importBad(lab);
  lab.run({ kind: 'app.undo', name: 'shop' });
  expect([next(lab), next(lab, 'api')]).toEqual(['one.js good good', 'one.js good good']);
});

test('a changed setting is a version of its own, and can be set again after an undo', () => {
  const lab = deployed();
  lab.run(setting('bad'));
  lab.run(undo);
  expect(next(lab)).toBe('one.js good good');
  lab.run(setting('bad'));
  expect(next(lab)).toBe('one.js bad good');
});

test('a secret that a user sets is not rolled back, and its earlier versions are deleted', () => {
  const lab = deployed();
  importBad(lab);
  expect(storedSecrets(lab)).toBe(2);
  lab.run(secret('rotated'));
  expect(storedSecrets(lab)).toBe(1);
  lab.run(abort);
  expect(next(lab)).toBe('one.js good rotated');
});

test('a revert that would change nothing but a secret of a user is refused', () => {
  const lab = deployed();
  lab.run(secret('rotated'));
  expect(lab.refusal(abort)).toBe('CONFLICT');
});

test('earlier versions of a secret last as long as their revisions', () => {
  const lab = deployed();
  for (let round = 0; round < 20; round += 1) importBad(lab);
  // Nine of `api`, the first one of `web`, and the current one.
  expect(storedSecrets(lab)).toBe(11);
  lab.run({ kind: 'app.delete', name: 'shop' });
  expect(storedSecrets(lab)).toBe(1);
});

test('a developer cannot stage a value for a privileged service', () => {
  const rig = new FollowRig();
  const mounts = [{ source: '/etc', target: '/host' }];
  const services = [
    { name: 'root', image: 'tool', mounts, env: { A: '${settings.conf}', B: '${secrets.key}' } },
  ];
  for (const command of [setting('good'), secret('good'), applying('tools', { services })]) rig.run(command);
  expect([setting('bad', staged), secret('bad', staged)].map((one) => rig.asDeveloper(one))).toEqual([
    'FORBIDDEN',
    'FORBIDDEN',
  ]);
});

test('a developer cannot set a secret that only the last complete revision of a privileged service uses', () => {
  const rig = new FollowRig();
  const root = { name: 'root', image: 'tool', mounts: [{ source: '/etc', target: '/host' }] };
  rig.run(secret('good'));
  rig.run(applying('tools', { services: [{ ...root, env: { A: '${secrets.key}' } }] }));
  rig.run(rig.lab.saying('root', 'complete'));
  rig.run(applying('tools', { services: [root] }));
  expect(rig.asDeveloper(secret('bad'))).toBe('FORBIDDEN');
  rig.run(rig.lab.saying('root', 'complete'));
  expect(rig.asDeveloper(secret('bad'))).not.toBe('FORBIDDEN');
});

test('a failed service gets a new revision when its check or a dependency changes', () => {
  const lab = deployed();
  const apply = (web: object, api: object = {}): number => {
    lab.run(lab.saying('web', 'failed'));
    lab.run(
      applying('shop', { services: [program('web', { dependsOn: ['api'], ...web }), program('api', api)] }),
    );
    return lab.service('web').status.revision;
  };
  const health = { ready: { command: ['true'] } };
  expect([apply({}), apply({}), apply({ health }), apply({ health }, { entry: 'two.js' })]).toEqual([
    2, 2, 3, 4,
  ]);
});
