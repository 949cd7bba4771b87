// Copies within one machine. Each `to` must not exist, and only the agent may enter its parent. It is durable when the copy
// resolves, and removed if the copy fails.

import * as fs from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import { removeAll, syncDirectory } from '../directories.ts';
import { applyPass } from './applier.ts';
import { newKey } from './blocks.ts';
import { capture, type Captured, type CaptureOptions, type Source } from './capture.ts';
import { spaceOf } from './changes.ts';
import { createDataDirectory } from './subvolumes.ts';
import { type CopyOptions, Work } from './work.ts';
import type { Writers } from './writers.ts';

export interface LocalCopy {
  readonly data: string;
  readonly to: string;
  readonly exclude?: readonly string[] | undefined;
}

/** Copies a group of volumes as it was at one moment. */
export const copyGeneration = (
  volumes: readonly LocalCopy[],
  options: CopyOptions & { readonly writers: Writers; readonly pauseMs: number },
): Promise<Captured> => copyLocally(volumes, options, options);

/** Copies a directory whose writers cannot be paused. Throws BUSY if it keeps changing. */
export const copyTree = (
  from: string,
  to: string,
  options: CopyOptions & Pick<LocalCopy, 'exclude'> = {},
): Promise<Captured> => copyLocally([{ data: from, to, exclude: options.exclude }], options, undefined);

async function copyLocally(
  volumes: readonly LocalCopy[],
  options: CopyOptions,
  pausing: CaptureOptions['pausing'],
): Promise<Captured> {
  for (const volume of volumes) validate(volume);
  const first = present(volumes[0], 'a group has a volume').to;
  const work = new Work(dirname(first), options);
  const scratch = fs.mkdtempSync(`${first}.scratch.`);
  try {
    for (const { to } of volumes) await createDataDirectory(to);
    const sources = volumes.map((volume) => sourceOf(volume, work));
    const { captured } = await capture(sources, { pausing, scratch, work });
    for (const { to } of volumes) syncDirectory(dirname(to));
    return captured;
  } catch (error) {
    for (const { to } of volumes) await removeAll(to);
    throw error;
  } finally {
    await removeAll(scratch);
  }
}

function validate({ data, to }: LocalCopy): void {
  if (fs.existsSync(to)) throw new OrionError('CONFLICT', `${to} exists already`);
  if (join(fs.realpathSync(dirname(to)), sep).startsWith(join(fs.realpathSync(data), sep)))
    throw new OrionError(
      'INVALID',
      `cannot copy ${data} into itself; name a directory that does not contain ${to}`,
    );
}

const sourceOf = ({ data, to, exclude = [] }: LocalCopy, work: Work): Source => ({
  data,
  exclude,
  key: newKey(),
  index: undefined,
  destinations: [
    {
      base: undefined,
      take: (pass) =>
        applyPass(to, work, (apply) =>
          pass((change) => {
            work.claim(spaceOf(change));
            return apply(change);
          }),
        ),
    },
  ],
});
