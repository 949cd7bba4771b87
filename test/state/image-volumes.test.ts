// The volumes that the cluster gives to the VOLUMEs of an image, through applies, undos and deletions.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { levelNeededBy } from '../../src/model/command-level.ts';
import type { CommandResult } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { singleManifest } from '../../src/model/manifest/single.ts';
import { namePattern } from '../../src/model/names.ts';
import { objectSchemas, type Volume } from '../../src/model/objects.ts';
import { imageVolumeNameOf } from '../../src/model/services/image-volumes.ts';
import { Lab } from './lab.ts';

const data = imageVolumeNameOf('redis', '/data');
const mount = { volume: data, target: '/data', fromImage: true };

const manifestsOf = (spec: object, owner = 'shop'): ReturnType<typeof parseManifests> =>
  parseManifests(
    JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec }),
    'json',
  );

class ImageLab extends Lab {
  constructor(level?: number) {
    super(undefined, level);
    for (const node of ['n1', 'n2']) this.register(node, { runtimes: ['container'] });
  }

  apply(fields: object = {}, spec: object = {}, owner = 'shop'): CommandResult {
    const services = [{ name: 'redis', image: 'redis:7', ...fields }];
    const manifests = manifestsOf({ imageVolumes: {}, services, ...spec }, owner);
    return this.run({ kind: 'manifest.apply', manifests, prune: false });
  }

  /** Places the replica, whose agent finds `paths` in the image and creates its volumes. */
  start(paths = ['/data'], node = 'n1'): string {
    const assignmentId = this.place('redis', 0, node);
    this.ask(assignmentId, paths);
    const created = (this.assignment(assignmentId).spec.volumes ?? []).map(({ name, uid, epoch }) => ({
      name,
      uid,
      epoch,
    }));
    this.run({ kind: 'volume.report', fence: this.fence, node, created, removed: [] });
    return assignmentId;
  }

  ask(assignmentId: string, paths: readonly string[]): void {
    const { node } = this.assignment(assignmentId).spec;
    this.run({ kind: 'volume.provide', fence: this.fence, node, assignmentId, paths });
  }

  end(assignmentId: string): void {
    this.run(this.stopping(assignmentId));
    this.report(assignmentId, 'exited', { reason: 'STOPPED' });
  }

  delete(assignmentId: string): void {
    this.end(assignmentId);
    this.run({ kind: 'service.delete', name: 'redis' });
  }

  volume(name = data): Volume {
    return objectSchemas.Volume.parse(this.state.table('volume').get(name));
  }

  get mounts(): unknown {
    return objectSchemas.Service.parse(this.service('redis')).spec.volumes;
  }
}

test('names are valid, and differ for similar services and paths', () => {
  const long = 'n'.repeat(55);
  const pairs = [
    ['a', '/b/c'],
    ['a-b', '/c'],
    ['a', '/b-c'],
    [long, '/one'],
    [long, '/two'],
    ['a', '/日本'],
  ] as const;
  const names = pairs.map(([service, path]) => imageVolumeNameOf(service, path));
  expect(new Set(names).size).toBe(pairs.length);
  for (const name of names) expect(name).toMatch(namePattern);
  expect(imageVolumeNameOf('redis', '/data/')).toBe('redis-data-6uv1jb');
});

test('a VOLUME joins the revision and its replica in place, and the same manifest stays unchanged', () => {
  const lab = new ImageLab();
  lab.apply({}, { imageVolumes: { copies: 2 } });
  const id = lab.start();
  expect(lab.assignment(id).spec).toMatchObject({
    workload: { volumes: [mount] },
    volumes: [{ name: data }],
  });
  expect(lab.volume()).toMatchObject({
    metadata: { owner: 'shop' },
    spec: { copies: 2 },
    status: { phase: 'ready', node: 'n1', usedBy: ['redis'] },
  });
  expect(lab.service('redis')).toMatchObject({
    metadata: { generation: 2 },
    status: { observedGeneration: 2 },
  });
  const unchanged = { changes: [{ kind: 'Service', action: 'unchanged' }] };
  expect(lab.apply({}, { imageVolumes: { copies: 2 } })).toMatchObject(unchanged);
  const edited = parseManifests(JSON.stringify(singleManifest(lab.service('redis'))), 'json');
  const manifests = parseManifests(renderManifests(edited), 'json');
  expect(lab.run({ kind: 'manifest.apply', manifests, prune: false })).toMatchObject(unchanged);
  expect(lab.state.revisionsOf('redis')).toMatchObject([{ revision: 1, spec: { volumes: [mount] } }]);
});

test('settings reach existing and later volumes without a revision, and a listed volume has its own', () => {
  const lab = new ImageLab();
  lab.apply();
  const id = lab.start();
  const imageVolumes = { failover: 'auto', everySeconds: 5 };
  lab.apply({}, { imageVolumes });
  lab.ask(id, ['/logs']);
  for (const path of ['/data', '/logs'])
    expect(lab.volume(imageVolumeNameOf('redis', path)).spec).toMatchObject({
      failover: { afterSeconds: 60 },
    });
  lab.apply({}, { imageVolumes, volumes: [{ name: data, copies: 3 }] });
  lab.apply({}, { imageVolumes });
  expect(lab.volume().spec).toEqual({ copies: 3 });
  expect(lab.apply({}, { imageVolumes: { backup: { to: 'nas' } } })).toMatchObject({
    issues: [{ path: 'spec.imageVolumes.backup.to' }],
  });
  lab.apply({}, { imageVolumes: 'off' });
  expect([lab.service('redis').spec.imageVolumes, lab.service('redis').status.revision]).toEqual(['off', 1]);
  expect(lab.mounts).toHaveLength(2);
});

test('a volume that joins a group with automatic failover leaves it automatic', () => {
  const lab = new ImageLab();
  lab.apply(
    { mounts: [{ volume: 'files', target: '/files' }] },
    { volumes: [{ name: 'files', failover: 'auto' }] },
  );
  const id = lab.start();
  expect(lab.volume().status.fence).toEqual(present(lab.volume('files').status.fence, 'it is fenced'));
  expect(lab.assignment(id).spec.onIsolation).toBe('stop');
});

test('an undo keeps the volume, and a revert adopts the replica that runs without it', () => {
  const lab = new ImageLab();
  lab.apply();
  const first = lab.start([]);
  lab.report(first, 'running', { data: { mounts: [], imageVolumes: [] } });
  lab.run(lab.saying('redis', 'complete'));
  lab.apply({ image: 'redis:8' }, { imageVolumes: { copies: 2 } });
  lab.start();
  lab.run({ kind: 'service.rollout', name: 'redis', action: 'abort' });
  expect([lab.mounts, lab.assignment(first).spec.revision]).toEqual([[mount], 3]);
  lab.run({ kind: 'service.undo', name: 'redis', revision: 1 });
  expect(lab.service('redis').spec).toMatchObject({
    image: 'redis:7',
    volumes: [mount],
    imageVolumes: { copies: 2 },
  });
});

test.each([{ container: { tmpfs: ['/data'] } }, { mounts: [{ source: '/srv/data', target: '/data/' }] }])(
  '%j takes precedence, and the volume returns without it',
  (fields) => {
    const lab = new ImageLab();
    lab.apply();
    lab.start();
    lab.apply(fields);
    expect([lab.mounts, lab.volume().status.usedBy]).toEqual([undefined, []]);
    lab.apply();
    expect(lab.mounts).toEqual([mount]);
  },
);

test('a service that is created again finds its volume, but not under another owner', () => {
  const lab = new ImageLab();
  lab.apply();
  lab.delete(lab.start());
  lab.apply();
  expect(lab.service('redis').status.volumes).toEqual([{ name: data, node: 'n1' }]);
  lab.delete(lab.start());
  lab.apply({}, {}, 'blog');
  lab.start(['/data'], 'n2');
  expect(lab.service('redis').status.volumes).toEqual([
    { name: imageVolumeNameOf('blog-redis', '/data'), node: 'n2' },
  ]);
});

test('more replicas are refused, the hint works, and a replica on another node than the volume is placed again', () => {
  const lab = new ImageLab();
  lab.apply();
  const id = lab.start();
  expect(lab.run({ kind: 'service.scale', name: 'redis', replicas: 2 })).toMatchObject({
    message: expect.stringContaining('`orion delete service redis`'),
  });
  expect(lab.apply({ replicas: 2 })).toMatchObject({ code: 'CONFLICT' });
  lab.delete(id);
  lab.apply({ replicas: 2 });
  const several = lab.place('redis', 0, 'n2');
  expect([lab.mounts, lab.assignment(several).spec.asksForVolumes]).toEqual([undefined, undefined]);
  lab.end(several);
  lab.run({ kind: 'service.scale', name: 'redis', replicas: 1 });
  expect(lab.assignment(lab.start(['/data'], 'n2')).spec.desired).toBe('stopped');
  expect(lab.service('redis').status.volumes).toEqual([{ name: data, node: 'n1' }]);
});

test('data in a volume of the engine stays there, also after the service was deleted', () => {
  const lab = new ImageLab();
  lab.apply({}, { imageVolumes: 'off' });
  const id = lab.place('redis', 0, 'n1');
  lab.report(id, 'running', { data: { mounts: [], imageVolumes: ['/data'] } });
  lab.apply();
  expect(lab.service('redis').status.revision).toBe(1);
  lab.delete(id);
  lab.apply();
  expect([lab.assignment(lab.start()).spec.asksForVolumes, lab.mounts]).toEqual([undefined, undefined]);
});

const unset = { imageVolumes: undefined };

test('a new service with one replica gets volumes by default', () => {
  const lab = new ImageLab();
  lab.apply({}, unset);
  lab.start();
  expect(lab.mounts).toEqual([mount]);
  expect(lab.apply({}, unset)).toMatchObject({ changes: [{ action: 'unchanged' }] });
});

test.each([
  ['off', {}, { imageVolumes: 'off' }, 6],
  ['two replicas', { replicas: 2 }, unset, 6],
  ['a service from level 5', {}, unset, 5],
])('the default does not apply to %s, not even later', (_, fields, spec, level) => {
  const lab = new ImageLab(level);
  lab.apply(fields, spec);
  if (level === 5) lab.raiseLevel(6);
  expect(lab.apply(fields, unset)).toMatchObject({ changes: [{ action: 'unchanged' }] });
  lab.apply({}, unset);
  expect(lab.assignment(lab.place('redis', 0, 'n1')).spec.asksForVolumes).toBeUndefined();
});

test('`off` needs level 6, and a wrong setting is named', () => {
  const services = [{ name: 'redis', image: 'redis:7' }];
  const manifests = manifestsOf({ imageVolumes: 'off', services });
  expect(levelNeededBy({ kind: 'manifest.apply', manifests, prune: false })).toMatchObject({ level: 6 });
  for (const [imageVolumes, text] of [
    [false, 'must be off'],
    [{ copies: 'two' }, 'copies'],
    [{ copys: 2 }, 'copys'],
  ] as const)
    expect(() => manifestsOf({ imageVolumes, services })).toThrow(
      expect.objectContaining({
        issues: [expect.toSatisfy((issue) => JSON.stringify(issue).includes(text))],
      }),
    );
});

test('a path that cannot be mounted is declined with a warning', () => {
  const lab = new ImageLab();
  lab.apply();
  const id = lab.start(['/data', '/a,b']);
  expect([lab.assignment(id).spec.asksForVolumes, lab.mounts]).toEqual([undefined, [mount]]);
  expect([...lab.state.events.values()].map(({ spec }) => spec.reason)).toContain('VolumeNotCreated');
});
