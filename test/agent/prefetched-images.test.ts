// Images that a node has fetched in advance, while its registry or its engine is down.

import { expect, onTestFinished, test, vi } from 'vitest';
import { imageModule } from '../../agent/images/module.ts';
import { ContainerRuntime } from '../../agent/runtimes/containers/container-runtime.ts';
import type { ImageFacts } from '../../agent/runtimes/containers/image-defaults.ts';
import { Images } from '../../agent/runtimes/containers/images.ts';
import { prefetchImage } from '../../src/protocol/agent/images.ts';
import { assigned, script } from './rig.ts';
import { RuntimeRig } from './runtime-suite.ts';

const workload = script('', {
  level: 3,
  runtime: 'container',
  image: 'dns:1',
  container: { pull: 'always' },
});

test('the fallback runs only if the tag cannot be pulled, and then also in place of a tag that the node has', async () => {
  const stored = new Map<string, string>();
  const images = new Images({ isPodman: async () => false } as never, {} as never, {} as never, {} as never);
  vi.spyOn(images, 'locate').mockImplementation(async (reference) =>
    stored.has(reference) ? { reference, facts: { Id: stored.get(reference) } as ImageFacts } : undefined,
  );
  const pull = vi.spyOn(images, 'pull').mockResolvedValue({ message: 'no such host' });
  const replica = { ...assigned('a', workload), fallbackImage: { id: 'old', digests: [] } };
  const waiting = { assigned: replica, isWanted: () => true, note: () => {}, onProgress: () => {} };
  const start = async (): Promise<string> =>
    (await images.obtain(waiting, undefined)) ?? (await images.resolve(replica, undefined)).Id;
  expect(await start()).toBe('no such host');
  stored.set('old', 'old');
  expect(await start()).toBe('old');
  pull.mockImplementation(async () => void stored.set('dns:1', 'new'));
  expect(await start()).toBe('new');
  replica.assignmentId = 'b';
  pull.mockResolvedValue({ message: 'no such host' });
  expect(await start()).toBe('old');
  replica.assignmentId = 'c';
  pull.mockResolvedValue({ message: 'there is no such image', isNotServed: true });
  expect(await start()).toBe('new'); // It is a local build.
});

test('a service with data waits for the registry if the node has only another image under the tag', async () => {
  const stored = new Map([['dns:1', 'stale']]);
  const images = new Images({ isPodman: async () => false } as never, {} as never, {} as never, {} as never);
  vi.spyOn(images, 'locate').mockImplementation(async (reference) =>
    stored.has(reference) ? { reference, facts: { Id: stored.get(reference) } as ImageFacts } : undefined,
  );
  const pull = vi.spyOn(images, 'pull').mockResolvedValue({ message: 'no such host' });
  async function start(id: string, fields: { readonly isRequired?: true }): Promise<string> {
    const replica = { ...assigned(id, workload), fallbackImage: { id: 'last', digests: [], ...fields } };
    const waiting = { assigned: replica, isWanted: () => true, note: () => {}, onProgress: () => {} };
    return (await images.obtain(waiting, undefined)) ?? (await images.resolve(replica, undefined)).Id;
  }
  expect(await start('a', {})).toBe('stale');
  for (let attempt = 0; attempt < 2; attempt += 1)
    expect(await start('b', { isRequired: true })).toMatch(/^no such host; it waits/);
  stored.set('last', 'last');
  expect(await start('c', { isRequired: true })).toBe('last');
  pull.mockImplementation(async () => void stored.set('dns:1', 'new'));
  expect(await start('b', { isRequired: true })).toBe('new');
});

test('a prefetch without an engine is inconclusive', async () => {
  const handlers = new Map<unknown, (body: object, signal: AbortSignal) => Promise<unknown>>();
  const make = (options: RuntimeRig['options']): ContainerRuntime => new ContainerRuntime(options, () => []);
  const container = make(new RuntimeRig(make, workload).options);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  imageModule({
    serve: handlers.set.bind(handlers),
    on: () => {},
    runtimes: { container },
    secrets: { forget: () => {} },
    timing: { imageCleanup: {} },
  } as never);
  const result = await handlers.get(prefetchImage)?.(
    { replica: assigned('a', workload) },
    new AbortController().signal,
  );
  expect(result).toEqual({ error: expect.any(String), isInconclusive: true });
});
