// Where and how often the leader builds, with scripted agents.

import { expect, test } from 'vitest';
import { archivesNeededBy } from '../../src/features/archives/needed.ts';
import { BuildController } from '../../src/features/builds/controller.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { type BuildReport, type BuildState, orderBuild } from '../../src/protocol/agent/builds.ts';
import { fakeAgents, serving } from '../dispatcher/fake-agents.ts';
import { applying as applyingApp } from '../git/follow-rig.ts';
import { applying as applyingSpecs, Lab, ownCapabilities } from '../state/lab.ts';
import { lockedLab } from '../state/locked-lab.ts';
import { asDeveloper, secure } from '../state/roles.ts';

const blob = { digest: `sha256:${'1'.repeat(64)}`, bytes: 1 };
const built = (arch: string): BuildState => ({ kind: 'built', image: { arch, config: blob, layers: [] } });

function applying(fields: object = {}): CommandBody {
  const services = [
    { name: 'web', source: blob, dockerfile: './Dockerfile', replicas: 4, ...fields },
    { name: 'worker', source: blob, dockerfile: { args: {} } },
  ];
  const text = JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'shop' },
    spec: { services },
  });
  const manifests = parseManifests(renderManifests(parseManifests(text, 'json')), 'json');
  return { kind: 'manifest.apply', manifests, prune: false };
}

/** The node `cached` has built before. `builds`: by node. `settle` returns the nodes that build. */
function cluster(
  ensureStored = (): Promise<void> => Promise.resolve(),
  lab = new Lab(),
): {
  lab: Lab;
  builds: Map<string, BuildState>;
  bases: string[][];
  uncached: boolean[];
  obstacles: (string | undefined)[];
  settle: () => Promise<string[]>;
} {
  for (const [node, arch] of Object.entries({ a: 'x64', cached: 'x64', pi: 'arm64' })) {
    lab.run({
      kind: 'node.register',
      fence: lab.fence,
      node,
      address: '127.0.0.1',
      labels: { name: node },
      capacity: { cpu: 4, memory: 1_000 },
      runtimes: ['container'],
      capabilities: ownCapabilities,
      facts: { arch, gpus: [], disks: [], runtimes: [] },
      running: [],
    });
  }
  lab.run(applying());
  const builds = new Map<string, BuildState>();
  const images = new Map<string, string>();
  const bases: string[][] = [];
  const uncached: boolean[] = [];
  const obstacles: (string | undefined)[] = [];
  const controller = new BuildController(
    {
      view: lab.state,
      agents: fakeAgents((node) => ({
        calls: serving(orderBuild, ({ image, order }): BuildReport => {
          const { kind } = order;
          if (kind === 'start') bases.push(order.pushed.map(({ reference }) => reference));
          if (kind === 'start') uncached.push(order.isPrivileged === true);
          if (kind === 'start') builds.set(node, { kind: 'running' });
          if (kind === 'drop') builds.delete(node);
          if (kind === 'start') images.set(node, image);
          const state = (images.get(node) ?? image) === image ? builds.get(node) : undefined;
          return {
            state: state ?? { kind: 'absent', cachedAtMs: Number(node === 'cached'), queued: 0 },
            output: '',
          };
        }),
        send: (order) => order.type === 'build.progress' && obstacles.push(order.obstacle) > 0,
      })),
      withSecrets: (_node, assigned) => assigned,
      ensureStored,
      propose: async (command) => lab.run(command),
    },
    (error) => expect.unreachable(String(error)),
  );
  controller.start(lab.term);
  const settle = async (): Promise<string[]> => {
    controller.onChanges([...lab.state.assignments.values()].map((after) => ({ before: undefined, after })));
    for (let step = 0; step < 3; step += 1) {
      controller.tick();
      await new Promise(setImmediate);
    }
    return [...builds.keys()].toSorted();
  };
  return { lab, builds, bases, uncached, obstacles, settle };
}

test('each architecture is built once for all services, where the cache is', async () => {
  const { lab, builds, settle } = cluster();
  const ids = [lab.place('web', 0, 'a'), lab.place('web', 1, 'pi'), lab.place('worker', 0, 'a')];
  expect(await settle()).toEqual(['cached', 'pi']);
  builds.set('cached', built('x64')).set('pi', built('arm64'));
  expect(await settle()).toEqual([]);
  ids.push(lab.place('web', 2, 'pi'));
  expect(ids.map((id) => lab.assignment(id).spec.storedImage?.arch)).toEqual([
    'x64',
    'arm64',
    'x64',
    'arm64',
  ]);
  lab.run(applying({ container: { privileged: true } }));
  expect(lab.assignment(lab.place('web', 3, 'a')).spec.storedImage).toBeUndefined();
});

test('a service that shares a volume with a privileged one runs nothing that a developer supplied', async () => {
  const { lab, builds, bases, uncached, settle } = cluster();
  secure('locked', lab);
  const pushing = (reference: string, byDeveloper?: true): CommandBody => ({
    kind: 'image.push',
    reference,
    variant: {
      arch: 'x64',
      config: { ...blob, bytes: byDeveloper ? 2 : 1 },
      layers: [],
      ...(byDeveloper && { byDeveloper }),
    },
  });
  lab.run(pushing('trusted:1'));
  lab.run(pushing('untrusted:1', true));
  const mounts = [{ volume: 'config', target: '/config' }];
  const volumes = [{ volume: 'config', target: '/config', readOnly: true as const }];
  const vpn = { runtime: 'container', image: 'vpn' } as const;
  for (const command of [
    applying({ replicas: 1, mounts }),
    applyingSpecs('ops', { vpn: { ...vpn, container: { capAdd: ['NET_ADMIN'] }, volumes } }),
  ])
    expect(lab.refusal(command)).toBeUndefined();
  const finish = async (): Promise<void> => {
    const [builder = ''] = await settle();
    builds.set(builder, built('x64'));
    await settle();
  };
  // The unprivileged service has the same source, and its build is first.
  lab.place('worker', 0, 'a');
  await finish();
  const id = lab.place('web', 0, 'a');
  expect(lab.assignment(id).spec.storedImage).toBeUndefined();
  await finish();
  expect(lab.assignment(id).spec.storedImage).toMatchObject({ arch: 'x64' });
  expect(bases).toEqual([['trusted:1', 'untrusted:1'], ['trusted:1']]);
  expect(uncached).toEqual([false, true]);
  const commands = [
    pushing('trusted:1', true),
    { kind: 'image.delete', name: 'trusted-1' } as const,
    pushing('other:1', true),
  ];
  expect(commands.map((one) => asDeveloper(lab, one))).toEqual(['FORBIDDEN', 'FORBIDDEN', 'OK']);
});

test('a fault of a node moves the build, and only a new replica repeats a failed one', async () => {
  const { lab, builds, settle } = cluster();
  const id = lab.place('web', 0, 'a');
  await settle();
  builds.set('cached', { kind: 'failed', message: 'disk full', isFaultOfNode: true });
  expect(await settle()).toEqual(['a']);
  builds.set('a', { kind: 'failed', message: 'exit status 1', isFaultOfNode: false });
  expect(await settle()).toEqual([]);
  expect(lab.assignment(id).spec.buildFailure).toBe('exit status 1');
  lab.place('web', 1, 'a');
  expect(await settle()).toEqual(['cached']);
});

test('an image that lacks a layer is not recorded', async () => {
  const { lab, builds, settle } = cluster(() => Promise.reject(new OrionError('MISSING_ARCHIVE', 'evicted')));
  const id = lab.place('web', 0, 'a');
  builds.set('a', built('x64'));
  expect(await settle()).toEqual([]);
  expect(lab.assignment(id).spec.buildFailure).toContain('did not keep all layers');
  expect(lab.state.table('image').size).toBe(0);
});

test('a build stays within the placement, and ends with its last replica', async () => {
  const { lab, settle } = cluster();
  lab.run(applying({ placement: { labels: { name: 'a' } } }));
  const id = lab.place('web', 0, 'a');
  expect(await settle()).toEqual(['a']);
  lab.run(lab.stopping(id));
  expect(await settle()).toEqual([]);
});

function secureCluster(): ReturnType<typeof cluster> {
  const lab = lockedLab();
  return cluster(undefined, lab);
}

test('only the builder may download the source and the pushed images, and only during the build', async () => {
  const { lab, builds, settle } = secureCluster();
  const base = { digest: `sha256:${'2'.repeat(64)}`, bytes: 1 };
  lab.run({ kind: 'image.push', reference: 'base:1', variant: { arch: 'x64', config: base, layers: [] } });
  const counts = (): number[] => ['a', 'cached', 'pi'].map((node) => archivesNeededBy(lab.state, node).size);
  lab.place('web', 0, 'a');
  expect(counts()).toEqual([1, 0, 0]);
  expect(await settle()).toEqual(['cached']);
  expect(counts()).toEqual([1, 2, 0]);
  builds.set('cached', built('x64'));
  await settle();
  expect(counts()).toEqual([1, 0, 0]);
});

test('the image of a privileged service waits for a trusted node, and is not taken from one that lost the trust', async () => {
  const { lab, builds, obstacles, settle } = secureCluster();
  lab.run(applying({ container: { privileged: true }, placement: { labels: { name: 'a' } } }));
  const id = lab.place('web', 0, 'a');
  expect(await settle()).toEqual([]);
  expect(obstacles.at(-1)).toContain('`orion node trust a`');
  lab.run({ kind: 'node.trust', name: 'cached', trusted: true });
  expect([await settle(), obstacles.at(-1)]).toEqual([['cached'], undefined]);
  builds.set('cached', built('x64'));
  lab.run({ kind: 'node.trust', name: 'cached', trusted: false });
  expect([await settle(), lab.assignment(id).spec.storedImage]).toEqual([[], undefined]);
});

test.each([
  [{ image: 'nginx' }, 'remove one of them'],
  [{ source: undefined }, 'add `source: .`'],
  [{ dockerfile: '../Dockerfile' }, 'within `source`'],
  [{ dockerfile: true }, 'write the path'],
  [{ dockerfile: { args: { A: '${secrets.a}' } } }, 'use dockerfile.secrets'],
])('%j is refused', (fields, hint) =>
  expect(() => applying(fields)).toThrow(
    expect.objectContaining({
      issues: [expect.objectContaining({ message: expect.stringContaining(hint) })],
    }),
  ),
);

test.each([
  [{}, ['admin:1', 'developer:1']],
  [{ container: { privileged: true } }, ['admin:1']],
])('a build with %j may use the pushed images %j', async (fields, expected) => {
  const { lab, bases, settle } = cluster();
  const variant = { arch: 'x64', config: blob, layers: [] };
  lab.run({ kind: 'image.push', reference: 'admin:1', variant });
  lab.run({ kind: 'image.push', reference: 'arm:1', variant: { ...variant, arch: 'arm64' } });
  lab.run({ kind: 'image.push', reference: 'developer:1', variant: { ...variant, byDeveloper: true } });
  lab.run(applying(fields));
  lab.place('web', 0, 'a');
  await settle();
  expect(bases).toEqual([expected]);
});

test('a build takes an idle node, or else waits for the first that becomes idle', async () => {
  const { lab, builds, bases, settle } = cluster();
  const services = ['one', 'two', 'three'].map((name) => ({
    name,
    source: blob,
    dockerfile: { target: name },
  }));
  lab.run(applyingApp('other', { services }));
  const ids = services.map(({ name }) => lab.place(name, 0, 'a'));
  expect(await settle()).toEqual(['a', 'cached']);
  expect(bases).toHaveLength(2);
  builds.set('a', built('x64'));
  await settle();
  expect(bases).toHaveLength(3);
  expect(ids.filter((id) => lab.assignment(id).spec.storedImage !== undefined)).toHaveLength(1);
});

test('a newer revision cancels the build of the one that it replaces', async () => {
  const { lab, settle } = cluster();
  lab.place('web', 0, 'a');
  expect(await settle()).toEqual(['cached']);
  lab.run(applying({ dockerfile: { target: 'fixed' } }));
  expect(await settle()).toEqual([]);
});
