// Old images give way to a download, with a model of the engine, its disk and the leader.

import { expect, onTestFinished, test, vi } from 'vitest';
import { ImageCleanup } from '../../agent/images/cleanup.ts';
import { ImageDisk } from '../../agent/runtimes/containers/image-disk.ts';
import * as diskSpace from '../../src/platform/fs/disk-space.ts';
import type { NamedImage } from '../../src/protocol/agent/replicas.ts';

const reserve = { share: 0.1, bytesMax: Infinity };

/** A disk of 100 bytes, on which each image takes 20. The leader needs those in `needed`. */
function nodeWith(ids: readonly string[], { needed = ['current'], leader = 'responds' } = {}) {
  vi.useFakeTimers();
  const stored = new Set(ids);
  const space = vi
    .spyOn(diskSpace, 'readDiskSpace')
    .mockImplementation(async () => ({ sizeBytes: 100, freeBytes: 100 - 20 * stored.size }) as never);
  const imageDisk = new ImageDisk({ ask: async <T>() => ({ DockerRootDir: '/images' }) as T });
  const pulledImages = {
    list: async () => [...stored].map((id) => ({ id, names: [`web@${id}`] })),
    remove: async (some: string[]) => some.filter((id) => stored.delete(id)),
  };
  const handlers = new Map<string, (message: object) => void>();
  const send = ({ type, id, images }: { type: string; id: number; images: NamedImage[] }): boolean => {
    const spare = images.map((one) => one.id).filter((one) => !needed.includes(one));
    if (type === 'images.askSpare' && leader === 'responds')
      handlers.get('images.spare')?.({ id, ids: spare });
    return leader !== 'is gone';
  };
  const cleanup = new ImageCleanup(
    {
      on: handlers.set.bind(handlers),
      send,
      log: () => {},
      runtimes: { container: { pulledImages, imageDisk } },
      timing: { imageCleanup: { soonMs: 1, everyMs: 600_000 } },
    } as never,
    { keptImages: () => [{ id: 'on another node', digests: ['web@kept'] }] },
  );
  onTestFinished(() => {
    cleanup.close();
    space.mockRestore();
    vi.useRealTimers();
  });
  const download = vi.fn<(signal: AbortSignal) => Promise<string | undefined>>(async ({ aborted }) =>
    aborted ? 'aborted' : undefined,
  );
  async function pull(): Promise<string | undefined> {
    const failure = imageDisk.keepingFree(reserve, new AbortController().signal, download);
    await vi.advanceTimersByTimeAsync(60_000);
    return failure;
  }
  return { stored, cleanup, download, pull };
}

const five = ['a', 'b', 'c', 'kept', 'current'];

test('a download that does not fit is repeated once the spare images are gone', async () => {
  const { stored, pull } = nodeWith(five);
  expect([await pull(), [...stored]]).toEqual([undefined, ['kept', 'current']]);
});

test.each([
  ['write /var/lib/docker/tmp: no space left on device', undefined, ['current']],
  ['no such host', 'no such host', ['a', 'current']],
])('after the engine has reported "%s"', async (message, failure, left) => {
  const { stored, download, pull } = nodeWith(['a', 'current']);
  download.mockResolvedValueOnce(message);
  expect([await pull(), [...stored]]).toEqual([failure, left]);
});

test.each([
  ['needs them all', { needed: five }],
  ['is gone', { leader: 'is gone' }],
  ['is silent', { leader: 'is silent' }],
])('all images stay, and the download fails once, if the leader %s', async (_, options) => {
  const { stored, download, pull } = nodeWith(five, options);
  expect([await pull(), [...stored]]).toEqual([expect.stringContaining('does not fit'), five]);
  expect(download).toHaveBeenCalledOnce();
});

test.each([
  [
    ['a', 'b', 'current'],
    ['a', 'b', 'current'],
  ],
  [['a', 'b', 'c', 'current'], ['current']],
])('without a download, %j become %j', async (before, after) => {
  const { stored, cleanup } = nodeWith(before);
  cleanup.onAssignments();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([...stored]).toEqual(after);
});
