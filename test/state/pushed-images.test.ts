// Pushed images in the replicated state: names, revisions, placement, collection and roles.

import { expect, test } from 'vitest';
import { NamedArchives } from '../../src/features/archives/named.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { checkFit, freeCapacityOf } from '../../src/model/scheduling/fit.ts';
import type { ImageVariant } from '../../src/model/services/stored-image.ts';
import { unusedImages } from '../../src/server/state/used-images.ts';
import type { Lab } from './lab.ts';
import { lockedLab } from './locked-lab.ts';

/** Its nodes are named after their architectures. */
function cluster(...commands: readonly CommandBody[]): Lab {
  const lab = lockedLab();
  for (const arch of ['x64', 'arm64'])
    lab.register(arch, { runtimes: ['container'], facts: { arch, gpus: [], disks: [], runtimes: [] } });
  for (const command of commands) expect(lab.refusal(command)).toBeUndefined();
  return lab;
}

const push = (id: string, more: Partial<ImageVariant> = {}, reference = 'shop:latest'): CommandBody => ({
  kind: 'image.push',
  reference,
  variant: { arch: 'x64', config: { digest: id, bytes: 1 }, layers: [{ digest: 'base', bytes: 1 }], ...more },
});

function applying(spec: object): CommandBody {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

const web = (fields: object = {}): CommandBody =>
  applying({ services: [{ name: 'web', image: 'shop', replicas: 4, ...fields }] });
const deletion = { kind: 'image.delete', name: 'shop-latest' } as const;
const restart = { kind: 'service.restart', name: 'web' } as const;

/** Starts a replica, and returns the id of its stored image. */
function start(lab: Lab, index = 0, node = 'x64'): string | undefined {
  const assignmentId = lab.place('web', index, node);
  const id = lab.assignment(assignmentId).spec.storedImage?.config.digest;
  const image = { id: id ?? 'pulled', digests: [] };
  const report = { assignmentId, state: 'running', sequence: 1, ports: {}, restarts: 0, image } as const;
  lab.run({ kind: 'assignment.report', fence: lab.fence, node, reports: [report] });
  lab.run(lab.saying('web', 'complete'));
  return id;
}

test.each([
  ['localhost/shop', 'one'],
  ['docker.io/library/shop:latest', 'one'],
  ['shop:2', undefined],
  ['localhost:5000/shop', undefined],
])('%s resolves to %s', (image, id) => {
  expect(start(cluster(push('one'), web({ image })))).toBe(id);
});

test('similar references get different names, and none gets that of a build', () => {
  const lab = cluster(...['a/b:1', 'a-b:1', 'build:1'].map((reference) => push('one', {}, reference)));
  const names = [...lab.state.table('image').values()].map(({ metadata }) => metadata.name);
  expect(names.toSorted()).toEqual(['a-b-1', 'a-b-1-2', 'image-build-1']);
});

test('a second push reaches a service by a pull, and an undo returns to the first', () => {
  const lab = cluster(push('one'), web());
  start(lab);
  lab.run(push('two'));
  expect(start(lab, 1)).toBe('one');
  const steps = [restart, { ...restart, pull: true }, { kind: 'service.undo', name: 'web' }] as const;
  expect(steps.map((step) => lab.run(step) && start(lab))).toEqual(['one', 'two', 'one']);
});

test('a push starts a service that had no image, and leaves one from a registry alone', () => {
  expect(start(cluster(web(), push('one')))).toBe('one');
  const lab = cluster(web());
  start(lab);
  for (const command of [push('one'), restart]) lab.run(command);
  expect(start(lab)).toBeUndefined();
});

test('a node of another architecture is explained, and fits once that is pushed', () => {
  const lab = cluster(push('one'), web());
  const node = lab.node('arm64');
  expect(
    checkFit(lab.service('web'), node, freeCapacityOf(node, [])).filter(({ passed }) => !passed),
  ).toMatchObject([
    { detail: 'needs x64, is arm64', remedy: expect.stringContaining('orion image push shop') },
  ]);
  lab.run(push('arm', { arch: 'arm64' }));
  expect([start(lab, 0, 'arm64'), lab.service('web').status.revision]).toEqual(['arm', 1]);
});

test('a job follows its image', () => {
  const lab = cluster(push('one'), applying({ jobs: [{ name: 'task', image: 'shop' }] }));
  const pushed = (): unknown => lab.state.table('job').get('task')?.status.pushedImage;
  expect(pushed()).toEqual({ architectures: ['x64'] });
  lab.run(deletion);
  expect(pushed()).toBeUndefined();
});

test('peers and nodes keep exactly what an image or a kept revision uses', () => {
  const lab = cluster(push('one'), web(), push('two'), push('three'));
  const kept = (): string[] => [...new NamedArchives(lab.state).sources().keys()].toSorted();
  expect(kept()).toEqual(['base', 'one', 'three']);
  expect(
    unusedImages(
      lab.state,
      ['one', 'two'].map((id) => ({ id, names: [] })),
    ),
  ).toEqual(['two']);
  lab.run(deletion);
  expect(kept()).toEqual(['base', 'one']);
  lab.run({ kind: 'service.delete', name: 'web' });
  expect(kept()).toEqual([]);
});

const privileged = { name: 'web', image: 'localhost/shop', container: { privileged: true } };
const owner = { ...privileged, name: 'vpn', image: 'vpn' };

test.each([
  ['a service', { services: [privileged] }],
  ['a job', { jobs: [privileged] }],
  [
    'a shared namespace',
    { together: true, services: [owner, { ...privileged, container: { network: 'service:vpn' } }] },
  ],
])("a developer's image gets no privileges through %s, whichever comes first", (_title, spec) => {
  const lab = cluster(push('one', { byDeveloper: true }));
  expect(lab.run(applying(spec))).toMatchObject({ message: expect.stringContaining('a developer pushed') });
  lab.run(push('one'));
  expect(lab.refusal(applying(spec))).toBeUndefined();
  for (const command of [push('two', { byDeveloper: true }), deletion]) {
    const request = { actor: 'dev', agent: '', from: '', method: 'POST', path: '/', operation: command.kind };
    expect(lab.entry(command, { ...request, role: 'developer' }).result).toMatchObject({ code: 'FORBIDDEN' });
  }
});
