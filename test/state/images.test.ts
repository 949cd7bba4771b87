// Pins of images, and the stop signal of containers, in the replicated state.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { checkFit, freeCapacityOf } from '../../src/model/scheduling/fit.ts';
import { fullImageName } from '../../src/model/services/image-name.ts';
import { progressOf } from '../../src/server/control/services/rollout-progress.ts';
import { slotsOf } from '../../src/server/control/services/slots.ts';
import { unusedImages } from '../../src/server/state/used-images.ts';
import { applying as applyingProcess, Lab, ownCapabilities } from './lab.ts';

function cluster(): Lab {
  const lab = new Lab();
  for (const node of ['a', 'b']) register(lab, node);
  return lab;
}

function register(lab: Lab, node: string, engineProblem?: string): void {
  lab.run({
    kind: 'node.register',
    fence: lab.fence,
    node,
    address: '127.0.0.1',
    labels: {},
    capacity: { cpu: 4, memory: 1_000 },
    runtimes: engineProblem === undefined ? ['container'] : [],
    capabilities: ownCapabilities,
    facts: { arch: 'x64', gpus: [], disks: [], runtimes: [], engineProblem },
    running: [],
  });
}

function applying(fields: object, list = 'services'): CommandBody & { kind: 'manifest.apply' } {
  const spec = { services: [], [list]: [{ name: 'web', path: '/', image: 'web:latest', ...fields }] };
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec });
  // As the command line sends it.
  const manifests = parseManifests(renderManifests(parseManifests(text, 'json')), 'json');
  return { kind: 'manifest.apply', manifests, prune: false };
}

const version = (name: string, fields: object = {}): CommandBody =>
  applying({ args: [name], replicas: 4, ...fields });

const imageOf = (id: string): { id: string; digests: string[] } => ({ id, digests: [`web@${id}`] });

/** Places a replica, which then runs the image `id`. Returns the assignment's id. */
function start(lab: Lab, { index = 0, node = 'a', id = 'good', hasCheck = false } = {}): string {
  const assignmentId = lab.place('web', index, node);
  const report = { assignmentId, state: 'running', sequence: 1, ports: {}, restarts: 0 } as const;
  lab.run({
    kind: 'assignment.report',
    fence: lab.fence,
    node,
    reports: [{ ...report, image: { ...imageOf(id), ...(hasCheck && { hasCheck }) } }],
  });
  return assignmentId;
}

const nextPin = (lab: Lab, node = 'a', index = 3): unknown =>
  lab.assignment(lab.place('web', index, node)).spec.pin;
const good = { ...imageOf('good'), hasRunHere: true };

function deployed(fields: object = {}): { lab: Lab; replica: string } {
  const lab = cluster();
  lab.run(version('1', fields));
  const replica = start(lab);
  lab.run(lab.saying('web', 'complete'));
  return { lab, replica };
}

test('the first image of a revision is the pin of later replicas, and each node keeps its own id', () => {
  const { lab } = deployed();
  expect(lab.assignment(start(lab, { index: 1, node: 'b', id: 'arm' })).spec.pin).toEqual(imageOf('good'));
  expect(nextPin(lab, 'b', 2)).toEqual({ ...good, id: 'arm' });
  expect(nextPin(lab)).toEqual(good);
});

test('a pull resolves the tag again, and an undo and restarts return to the pin', () => {
  const { lab } = deployed();
  lab.run({ kind: 'service.restart', name: 'web', pull: true });
  expect(lab.assignment(start(lab, { id: 'bad' })).spec.pin).toBeUndefined();
  for (const [at, kind] of (['service.undo', 'service.restart', 'service.restart'] as const).entries()) {
    lab.run({ kind, name: 'web' });
    expect(nextPin(lab, 'a', at + 1)).toEqual(good);
  }
  lab.run({ kind: 'service.restart', name: 'web', pull: true });
  const { pin, pullsImage } = lab.assignment(lab.place('web', 0, 'a')).spec;
  expect({ pin, pullsImage }).toEqual({ pin: undefined, pullsImage: true });
});

test('a service without an image cannot be restarted with a pull', () => {
  const lab = cluster();
  lab.run(applyingProcess('shop', { web: {} }));
  expect(lab.refusal({ kind: 'service.restart', name: 'web', pull: true })).toBe('CONFLICT');
});

test('`pull: always` is not pinned', () => {
  expect(nextPin(deployed({ container: { pull: 'always' } }).lab)).toBeUndefined();
});

test.each([{}, { container: { pull: 'always' } }])(
  'with %j, the revert of a pull adopts only the replicas that run the earlier image',
  (fields) => {
    const { lab, replica } = deployed(fields);
    lab.run({ kind: 'service.restart', name: 'web', pull: true });
    expect(lab.assignment(replica).spec.revision).toBe(1);
    const others = [start(lab, { index: 1, id: 'bad' }), lab.place('web', 2, 'b')];
    lab.run({ kind: 'service.rollout', name: 'web', action: 'abort' });
    expect([replica, ...others].map((one) => lab.assignment(one).spec.revision)).toEqual([3, 2, 2]);
    expect(nextPin(lab)).toEqual(good);
  },
);

test('`pull: always` pins a replica only once its revision is replaced, and a restart pulls again', () => {
  const { lab, replica } = deployed({ container: { pull: 'always' } });
  expect(nextPin(lab)).toBeUndefined();
  lab.run({ kind: 'service.restart', name: 'web' });
  expect([lab.assignment(replica).spec.pin, nextPin(lab, 'a', 2)]).toEqual([good, undefined]);
});

test('a node does not return to its own build of a local image if that is the one that failed', () => {
  const lab = cluster();
  const run = (index: number, node: string, id: string): void => {
    const assignmentId = lab.place('web', index, node);
    const report = { assignmentId, state: 'running', sequence: 1, ports: {}, restarts: 0 } as const;
    lab.run({
      kind: 'assignment.report',
      fence: lab.fence,
      node,
      reports: [{ ...report, image: { id, digests: [] } }],
    });
  };
  lab.run(version('1'));
  run(0, 'a', 'good');
  lab.run({ kind: 'service.restart', name: 'web', pull: true });
  run(1, 'b', 'bad');
  lab.run({ kind: 'service.undo', name: 'web' });
  expect(nextPin(lab, 'b')).toEqual({ ...good, digests: [] });
});

test.each([
  { hasCheck: true, onFailure: 'revert' },
  { hasCheck: false, onFailure: 'stop' },
])('a failed rollout of an image with hasCheck $hasCheck ends in a $onFailure', ({ hasCheck, onFailure }) => {
  const lab = cluster();
  lab.run(version('1'));
  start(lab, { hasCheck });
  const service = lab.service('web');
  const slots = slotsOf(service, lab.state.assignmentsOfService('web'));
  const { rules } = progressOf({
    service,
    slots,
    view: lab.state,
    wallMs: lab.time,
    ledSinceMs: 0,
    sightings: new Map(),
  });
  expect(rules.onFailure).toBe(onFailure);
});

const named = { stop: { signal: 'SIGTERM' } };

test('naming SIGTERM is a new revision of a container', () => {
  const lab = cluster();
  lab.run(applying({}));
  lab.run(applying(named));
  expect(lab.service('web').status.revision).toBe(2);
});

test('a node whose engine is unusable says why, instead of asking for an installation', () => {
  const lab = cluster();
  lab.run(applying({}));
  register(lab, 'a', 'Docker does not listen');
  const node = lab.node('a');
  const verdicts = checkFit(lab.service('web'), node, freeCapacityOf(node, []));
  expect(verdicts.filter(({ passed }) => !passed)).toMatchObject([
    { remedy: 'on a, Docker does not listen' },
  ]);
});

test('an image is unused once no kept revision and no job names it or is pinned to it', () => {
  const lab = cluster();
  lab.run(version('1', { image: 'web:1' }));
  start(lab, { id: 'first' });
  lab.run(version('2', { image: 'docker.io/library/web:2' }));
  lab.run(applying({ name: 'nightly', image: 'tool' }, 'jobs'));
  const names = {
    first: [],
    copy: ['web@first'],
    second: ['web:2'],
    tool: ['docker.io/library/tool:latest'],
    old: ['web:0'],
  };
  const images = Object.entries(names).map(([id, all]) => ({ id, names: all.map(fullImageName) }));
  expect(unusedImages(lab.state, images)).toEqual(['old']);
  lab.run({ kind: 'service.delete', name: 'web' });
  expect(unusedImages(lab.state, images)).toEqual(['second', 'old']); // A replica still runs the first.
});
