import { expect, test } from 'vitest';
import { ImageDisk } from '../../../agent/runtimes/containers/image-disk.ts';
import { tempDirectory } from '../../storage/temp-directory.ts';

test.each([
  [0, undefined],
  [1, expect.stringContaining('the image does not fit')],
])('a download with a reserve of %d times the disk', async (share, failure) => {
  const info = { DockerRootDir: await tempDirectory() };
  const disk = new ImageDisk({ ask: async <T>() => info as T });
  const reserve = { share, bytesMax: Infinity };
  expect(
    await disk.keepingFree(reserve, new AbortController().signal, async ({ aborted }) =>
      aborted ? 'aborted' : undefined,
    ),
  ).toEqual(failure);
});
