// The life of a volume in the state: who may mount it, when it counts as created, and how it is deleted.

import { expect, onTestFinished, test, vi } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { objectSchemas, type Volume } from '../../src/model/objects.ts';
import { unbindHint } from '../../src/model/services/binding.ts';
import { protectionOf } from '../../src/server/state/authorization.ts';
import { Overlay } from '../../src/server/state/overlay.ts';
import { Lab, ownCapabilities } from './lab.ts';

const service = (name: string, mount: object = {}, more: object = {}): object => ({
  name,
  image: 'db:1',
  mounts: [{ volume: 'data', target: '/data', ...mount }],
  ...more,
});

const files = { source: '/srv/files', target: '/files' };

function applying(
  owner: string,
  spec: object,
  prune = false,
): Extract<CommandBody, { kind: 'manifest.apply' }> {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune };
}

class VolumeLab extends Lab {
  constructor() {
    super();
    for (const node of ['n1', 'n2']) this.connect(node);
    this.run(applying('shop', { services: [service('db')] }));
  }

  connect(node: string): void {
    this.register(node, { runtimes: ['container'], capabilities: ownCapabilities });
  }

  get volume(): Volume {
    return objectSchemas.Volume.parse(this.state.table('volume').get('data'));
  }

  statusOf(volume: string): Volume['status'] | undefined {
    return this.state.table('volume').get(volume)?.status;
  }

  /** Places replica 0, which reports that it has started with data in /srv/files. */
  bindTo(node: string, name: string): void {
    this.report(this.place(name, 0, node), 'running', { data: { mounts: [files.source], imageVolumes: [] } });
  }

  placeOn(node: string, index = 0): string | undefined {
    const { metadata, status } = this.service('db');
    const planned = {
      service: 'db',
      serviceUid: metadata.uid,
      generation: metadata.generation,
      revision: status.revision,
    };
    return this.refusal({ kind: 'assignment.create', fence: this.fence, ...planned, index, node });
  }

  reportCreated(node: string, epoch = this.volume.status.epoch): void {
    const created = [{ name: 'data', uid: this.volume.metadata.uid, epoch }];
    this.run({ kind: 'volume.report', fence: this.fence, node, created, removed: [] });
  }

  lose(node: string): void {
    const { resourceVersion } = this.node(node).metadata;
    this.run({
      kind: 'node.state',
      fence: this.fence,
      node,
      resourceVersion,
      state: 'down',
      reason: 'Silent',
    });
  }

  claimsOn(node: string): unknown {
    return this.state.assignmentsOfNode(node).at(-1)?.spec.volumes;
  }
}

function ready(): VolumeLab {
  const lab = new VolumeLab();
  lab.placeOn('n1');
  lab.reportCreated('n1');
  expect(lab.volume.status.phase).toBe('ready');
  return lab;
}

test('a mount creates a volume, which gets the node of its first replica and is ready when its agent says so', () => {
  const lab = new VolumeLab();
  const { uid } = lab.volume.metadata;
  expect(lab.volume).toMatchObject({
    metadata: { owner: 'shop' },
    status: { phase: 'pending', epoch: 0, usedBy: ['db'] },
  });
  expect(lab.placeOn('n2')).toBeUndefined();
  expect(lab.volume.status).toEqual({ phase: 'creating', node: 'n2', epoch: 1, usedBy: ['db'] });
  expect(lab.claimsOn('n2')).toEqual([{ name: 'data', uid, epoch: 1, isNew: true }]);
  lab.reportCreated('n1');
  lab.reportCreated('n2', 2);
  expect(lab.volume.status.phase).toBe('creating');
  lab.reportCreated('n2');
  expect(lab.claimsOn('n2')).toEqual([{ name: 'data', uid, epoch: 1 }]);
  const { changes } = lab.entry(applying('shop', { services: [service('db')] }));
  expect(changes).toEqual([]);
});

test('a volume that was never reported gets another node and epoch, and a late report does not count', () => {
  const lab = new VolumeLab();
  lab.placeOn('n1');
  lab.lose('n1');
  expect(lab.volume.status).toMatchObject({ phase: 'pending', epoch: 1 });
  expect(lab.claimsOn('n1')).toBeUndefined();
  lab.placeOn('n2');
  lab.reportCreated('n1', 1);
  expect(lab.volume.status).toMatchObject({ phase: 'creating', node: 'n2', epoch: 2 });
});

test('a ready volume keeps its node and is never new again, even if the node is deleted and joins again', () => {
  const lab = ready();
  lab.lose('n1');
  expect(lab.run({ kind: 'node.delete', name: 'n1' })).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('has the volume data'),
  });
  expect(lab.run({ kind: 'node.delete', name: 'n1', force: true }).kind).toBe('deleted');
  expect(lab.placeOn('n2')).toBe('STALE');
  lab.connect('n1');
  expect(lab.placeOn('n1')).toBeUndefined();
  expect(lab.claimsOn('n1')).toEqual([{ name: 'data', uid: lab.volume.metadata.uid, epoch: 1 }]);
});

test('neither prune nor the deletion of its service deletes a volume, and the next service finds it', () => {
  const lab = ready();
  const { uid } = lab.volume.metadata;
  lab.run(applying('shop', { services: [] }, true));
  expect(lab.volume.status).toEqual({ phase: 'ready', node: 'n1', epoch: 1, usedBy: [] });
  lab.run(applying('shop', { services: [service('db')] }));
  expect(lab.service('db').status.volumes).toEqual([{ name: 'data', node: 'n1' }]);
  lab.run({ kind: 'service.delete', name: 'db' });
  expect(lab.volume.metadata.uid).toBe(uid);
  expect(lab.node('n1').status.deletedVolumes).toBeUndefined();
});

test('deletion is refused while a service, a job or an old replica mounts the volume', () => {
  const lab = ready();
  const deletion = { kind: 'volume.delete', name: 'data' } as const;
  lab.run({ kind: 'service.stop', name: 'db' });
  expect(lab.refusal(deletion)).toBe('CONFLICT');
  const other = ready();
  other.run(applying('shop', { services: [{ name: 'db', image: 'db:1' }] }));
  expect([other.volume.status.usedBy, other.refusal(deletion)]).toEqual([[], 'CONFLICT']);
  other.run(applying('shop', { jobs: [service('dump')] }, true));
  expect([other.volume.status.usedBy, other.refusal(deletion)]).toEqual([['job/dump'], 'CONFLICT']);
});

test('a deletion waits in the row of the node until its agent reports it, and frees the name at once', () => {
  const lab = ready();
  const deleted = { name: 'data', uid: lab.volume.metadata.uid };
  lab.run({ kind: 'service.delete', name: 'db' });
  lab.lose('n1');
  expect(lab.refusal({ kind: 'volume.delete', name: 'data' })).toBeUndefined();
  lab.run(applying('shop', { services: [service('db')] }));
  expect(lab.volume.metadata.uid).not.toBe(deleted.uid);
  lab.connect('n1');
  lab.run({ kind: 'volume.report', fence: lab.fence, node: 'n2', created: [], removed: [deleted] });
  expect(lab.node('n1').status.deletedVolumes).toEqual([deleted]);
  lab.run({ kind: 'volume.report', fence: lab.fence, node: 'n1', created: [], removed: [deleted] });
  expect(lab.node('n1').status.deletedVolumes).toBeUndefined();
});

test('unbind does not take a service away from its volume', () => {
  const lab = ready();
  for (const node of [undefined, 'n2'])
    expect(lab.refusal({ kind: 'service.unbind', name: 'db', node })).toBe('CONFLICT');
});

test.each([
  ['changed', undefined],
  ['changed', 'n2'],
  ['deleted and applied again', undefined],
])('when the node is dead and the service is %s with a new volume, unbind (to: %s) frees it', (how, node) => {
  const lab = new VolumeLab();
  const mounting = (volume: string): CommandBody =>
    applying('shop', { services: [service('db', {}, { mounts: [{ volume, target: '/data' }, files] })] });
  const unbind = { kind: 'service.unbind', name: 'db', node } as const;
  lab.run(mounting('data'));
  lab.bindTo('n1', 'db');
  lab.reportCreated('n1');
  lab.lose('n1');
  if (how !== 'changed') lab.run({ kind: 'service.delete', name: 'db' });
  lab.run(mounting('fresh'));
  expect(lab.statusOf('fresh')).toMatchObject({ phase: 'creating', node: 'n1' });
  expect(unbindHint(lab.service('db'), lab.node('n1'))).toContain('orion unbind db');
  expect(lab.refusal(unbind)).toBeUndefined();
  expect(lab.statusOf('fresh')?.node).toBe(node);
  expect(lab.placeOn('n2')).toBeUndefined();
  expect(lab.statusOf('fresh')).toMatchObject({ phase: 'creating', node: 'n2', epoch: 2 });
  expect(lab.volume.status).toMatchObject({ phase: 'ready', node: 'n1' });
});

test.each([
  ['a volume', { volume: 'data', target: '/data' }],
  ['a binding', files],
])('the volume of a member that has not started gets the node on which its app has %s', (_, mount) => {
  const lab = new VolumeLab();
  const services = [service('db', {}, { mounts: [mount] }), service('web', { volume: 'uploads' })];
  lab.run(applying('shop', { together: true, services }));
  lab.run(applying('ops', { services: [service('backup', { volume: 'uploads', readOnly: true })] }));
  lab.run({ kind: 'app.place', fence: lab.fence, app: 'shop', node: 'n1' });
  if (mount === files) lab.bindTo('n1', 'db');
  else {
    lab.placeOn('n1');
    lab.reportCreated('n1');
  }
  expect(lab.statusOf('uploads')).toMatchObject({ phase: 'creating', node: 'n1' });
  expect(lab.refusal(lab.creation('backup', 0, 'n2'))).toBe('STALE');
  expect(lab.refusal(lab.creation('backup', 0, 'n1'))).toBeUndefined();
});

test('a report makes apply read all volumes only if it can change their nodes', () => {
  const lab = new VolumeLab();
  const replica = lab.place('db', 0, 'n1');
  const scan = vi.spyOn(Overlay.prototype, 'volumes');
  onTestFinished(() => scan.mockRestore());
  lab.report(replica, 'starting');
  expect(scan).not.toHaveBeenCalled();
  lab.report(replica, 'failed', { reason: 'IMAGE_FAILED' });
  expect(lab.service('db').status.volumes).toBeUndefined();
  lab.report(replica, 'starting');
  expect(lab.service('db').status.volumes).toEqual([{ name: 'data', node: 'n1' }]);
  lab.reportCreated('n1');
  scan.mockClear();
  for (const isReady of [false, true]) lab.report(replica, 'running', { ready: isReady });
  expect(scan).not.toHaveBeenCalled();
});

test('another manifest reads a volume, but writes to it only if it lists it as external', () => {
  const lab = ready();
  const external = [{ name: 'data', external: true }];
  expect(lab.run(applying('blog', { services: [service('blog')] }))).toMatchObject({
    code: 'CONFLICT',
    issues: [{ path: 'spec.services[0].mounts', message: expect.stringContaining('external') }],
  });
  expect(lab.refusal(applying('blog', { volumes: [{ name: 'data' }] }))).toBe('CONFLICT');
  expect(lab.refusal(applying('blog', { volumes: [{ name: 'typo', external: true }] }))).toBe('CONFLICT');
  expect(lab.refusal(applying('ops', { jobs: [service('dump', { readOnly: true })] }))).toBeUndefined();
  expect(lab.refusal(applying('blog', { services: [service('blog')], volumes: external }))).toBeUndefined();
  // As `orion edit` sends it.
  expect(
    lab.refusal(applying('blog', { services: [service('blog', {}, { args: ['-v'] })] })),
  ).toBeUndefined();
  expect(lab.volume).toMatchObject({
    metadata: { owner: 'shop' },
    status: { usedBy: ['blog', 'db', 'job/dump'] },
  });
});

function secure(): VolumeLab {
  const lab = ready();
  const authority = { certificate: '', fingerprint: '', expires: '' };
  const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
  lab.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
  return lab;
}

const privileged = service('root', { readOnly: true }, { container: { privileged: true } });

const asDeveloper = (lab: Lab, spec: object): unknown =>
  lab.state.dryRun(applying('blog', spec), { term: 1, time: lab.time }, 'developer').result;

const reading = { services: [service('blog', { readOnly: true })] };

test.each(['services', 'jobs'])(
  'a developer may not mount a volume of privileged %s, even read-only',
  (section) => {
    const lab = secure();
    expect(protectionOf(lab.state, lab.service('db'))).toBeUndefined();
    expect(asDeveloper(lab, reading)).toMatchObject({ kind: 'applied' });
    lab.run(applying('ops', { [section]: [privileged] }));
    expect(protectionOf(lab.state, lab.service('db'))).toContain('admin');
    const writing = { services: [service('blog')], volumes: [{ name: 'data', external: true }] };
    for (const spec of [reading, writing])
      expect(asDeveloper(lab, spec)).toMatchObject({ code: 'FORBIDDEN' });
    expect(asDeveloper(lab, { services: [service('blog', { volume: 'own' })] })).toMatchObject({
      kind: 'applied',
    });
  },
);

test('a privileged replica of an old revision protects its volume until it has ended', () => {
  const lab = secure();
  lab.run(applying('ops', { services: [privileged] }));
  const old = lab.place('root', 0, 'n1');
  lab.run(applying('ops', { services: [{ name: 'root', image: 'db:1' }] }));
  expect(lab.volume.status.usedBy).toEqual(['db']);
  expect(asDeveloper(lab, reading)).toMatchObject({ code: 'FORBIDDEN' });
  lab.run(lab.stopping(old));
  lab.report(old, 'exited', { reason: 'STOPPED' });
  expect(asDeveloper(lab, reading)).toMatchObject({ kind: 'applied' });
});

test('a container with a volume gets the rules of a secure cluster, which forbid device files', () => {
  const lab = secure();
  lab.run(applying('ops', { services: [service('blog', { readOnly: true })] }));
  expect(lab.assignment(lab.place('blog', 0, 'n1')).spec.mountRules).toBeDefined();
});

test('a generated secret is stored once: the first candidate wins, and neither apply nor prune changes it', () => {
  const lab = secure();
  const generation = present(lab.state.security.cluster?.secrets[0], 'a secure cluster has a key').generation;
  const web = { name: 'web', image: 'web:1', env: { KEY: '${secrets.key}' } };
  const generating = (version: string, random: number): CommandBody => ({
    ...applying('web', { services: [web], secrets: [{ name: 'key', random }] }),
    candidates: [{ name: 'key', version, data: 'x'.repeat(80), key: '', generation }],
  });
  const changes = (action: string): object => ({
    changes: [
      { kind: 'Secret', name: 'key', action },
      { kind: 'Service', action },
    ],
  });
  expect(lab.run(generating('first', 32))).toMatchObject(changes('created'));
  expect(lab.run(generating('second', 64))).toMatchObject(changes('unchanged'));
  lab.run(applying('web', { services: [] }, true));
  expect(lab.state.table('secret').get('key')?.spec).toEqual({
    version: 'first',
    bytes: 32,
    generated: { random: 32 },
  });
  expect(lab.state.security.secret('key')?.version).toBe('first');
});
