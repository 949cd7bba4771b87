// Images that a node has fetched in advance, while its registry or its engine is down.

import { expect, onTestFinished, test, vi } from 'vitest';
import { imageModule } from '../../agent/images/module.ts';
import { ContainerRuntime } from '../../agent/runtimes/containers/container-runtime.ts';
import { Images } from '../../agent/runtimes/containers/images.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { prefetchImage } from '../../src/protocol/agent/images.ts';
import { assigned, script } from './rig.ts';
import { RuntimeRig } from './runtime-suite.ts';

const workload = script('', {
  level: 3,
  runtime: 'container',
  image: 'dns:1',
  container: { pull: 'always' },
});

const unanswered = { message: 'no such host' };
const notServed = { message: 'there is no such image', isNotServed: true };

/** A node whose images are named by the year in which they were built. */
function nodeWith(stored: Map<string, string>, digests: readonly string[] = [], isPodman = false) {
  const pulled = { hasTagged: () => false };
  const images = new Images(
    { isPodman: async () => isPodman, ask: async () => ({}) } as never,
    {} as never,
    pulled as never,
    {} as never,
  );
  vi.spyOn(images, 'locate').mockImplementation(async (reference) => {
    const Id = stored.get(reference);
    return Id === undefined ? undefined : { reference, facts: { Id, Created: Id, RepoDigests: digests } };
  });
  const pull = vi.spyOn(images, 'pull').mockResolvedValue(unanswered);
  /** Returns the id of the image, or the failure. */
  async function start(id: string, fields: Partial<Assigned>): Promise<string> {
    const replica = { ...assigned(id, workload), ...fields };
    const waiting = { assigned: replica, isWanted: () => true, note: () => {}, onProgress: () => {} };
    return (await images.obtain(waiting, undefined)) ?? (await images.resolve(replica, undefined)).Id;
  }
  return { pull, start };
}

const fallbackImage = { id: '2020', digests: [] };

test('the fallback runs only if the tag cannot be pulled, and then in place of any tag but a newer local build', async () => {
  const stored = new Map<string, string>();
  const { pull, start } = nodeWith(stored);
  expect(await start('a', { fallbackImage })).toBe('no such host');
  stored.set('2020', '2020');
  expect(await start('a', { fallbackImage })).toBe('2020');
  pull.mockImplementation(async () => void stored.set('dns:1', '2021'));
  expect(await start('a', { fallbackImage })).toBe('2021');
  pull.mockResolvedValue(unanswered);
  expect(await start('b', { fallbackImage })).toBe('2020');
  pull.mockResolvedValue(notServed);
  expect(await start('c', { fallbackImage })).toBe('2021');
  stored.set('dns:1', '2019');
  expect(await start('d', { fallbackImage })).toBe('2020');
});

test('a service with data waits for the registry if the node has only another image under the tag', async () => {
  const stored = new Map([['dns:1', '2019']]);
  const { pull, start } = nodeWith(stored);
  const withData = { fallbackImage, needsExactImage: true } as const;
  expect(await start('a', { fallbackImage })).toBe('2019');
  for (let attempt = 0; attempt < 2; attempt += 1)
    expect(await start('b', withData)).toMatch(/^no such host; it waits/);
  pull.mockResolvedValue(notServed);
  expect(await start('b', withData)).toMatch(/it waits.*`orion restart \S+ --pull`/);
  expect(await start('asked', { ...withData, pullsImage: true })).toBe('2019');
  stored.set('2020', '2020');
  expect(await start('c', withData)).toBe('2020');
  pull.mockImplementation(async () => void stored.set('dns:1', '2021'));
  expect(await start('b', withData)).toBe('2021');
});

test('with data, only a build of its own replaces a pinned image that no registry serves', async () => {
  const digestOf = (hash: string): string => `docker.io/library/dns@sha256:${hash.repeat(64)}`;
  const stored = new Map([['dns:1', '2019']]);
  const { pull, start } = nodeWith(stored, [digestOf('1')]);
  const [removed, built] = [{ id: '2020', digests: [digestOf('2')] }, fallbackImage];
  const withData = { needsExactImage: true, workload: { ...workload, container: {} } } as const;
  const waits = expect.stringContaining('this node does not have');
  pull.mockResolvedValue(notServed);
  expect(await start('a', { workload: withData.workload, pin: removed })).toBe('2019');
  expect(await start('b', { ...withData, pin: removed })).toEqual(waits);
  expect(await start('d', { ...withData, pin: built })).toBe('2019');

  // A user has built an image under the name of one that the registry serves.
  pull.mockImplementation(async () => void stored.set('dns:1', '2019'));
  expect(await start('e', { ...withData, pin: built })).toEqual(waits);
  stored.clear();
  expect(await start('f', { ...withData, pin: built })).toEqual(waits);
  // The registry has the image that was loaded from a file.
  stored.clear();
  pull.mockImplementation(async () => void stored.set('2020', '2020'));
  expect(await start('g', { ...withData, pin: built })).toBe('2020');
});

test.for<[string, boolean, string[], boolean]>([
  ['a build without digests', false, [], false],
  ['a build in the store of containerd', false, ['0'], false],
  ['a build of Podman', true, ['1'], false],
  ['an image that Docker has pulled', false, ['1'], true],
  ['an image that Podman has pulled', true, ['1', '2'], true],
])('with data and `pull: never`, a node that lacks %s', async ([, isPodman, hashes, waits]) => {
  const hashOf = (digit: string): string => `sha256:${digit.repeat(64)}`;
  const { pull, start } = nodeWith(new Map([['dns:1', '2019']]), [], isPodman);
  const fields = {
    workload: { ...workload, container: { pull: 'never' } },
    pin: { id: hashOf('0'), digests: hashes.map((digit) => `docker.io/library/dns@${hashOf(digit)}`) },
  } as const;
  expect(await start('a', fields)).toBe('2019');
  expect(await start('b', { ...fields, needsExactImage: true })).toMatch(
    waits ? /^this node does not have/ : /^2019$/,
  );
  expect(pull).not.toHaveBeenCalled();
});

test('a prefetch without an engine is inconclusive', async () => {
  const handlers = new Map<unknown, (body: object, signal: AbortSignal) => Promise<unknown>>();
  const make = (options: RuntimeRig['options']): ContainerRuntime => new ContainerRuntime(options, () => []);
  const container = make(new RuntimeRig(make, workload).options);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  imageModule(
    {
      serve: handlers.set.bind(handlers),
      on: () => {},
      runtimes: { container },
      secrets: { forget: () => {} },
      timing: { imageCleanup: {} },
    } as never,
    { tunnels: { onTransfer: () => {} }, keptImages: () => [] },
  );
  const result = await handlers.get(prefetchImage)?.(
    { replica: assigned('a', workload) },
    new AbortController().signal,
  );
  expect(result).toEqual({ error: expect.any(String), isInconclusive: true });
});
