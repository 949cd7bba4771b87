// GNU tar is the judge of whether an interrupted export looks whole.

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cutSafe } from '../../src/platform/tar/cut-safe.ts';
import { temporaryDirectory } from '../agent/rig.ts';

const isGnu = spawnSync('tar', ['--version'], { encoding: 'utf8' }).stdout?.includes('GNU tar');

function archive(): Buffer {
  const root = temporaryDirectory();
  fs.mkdirSync(join(root, 'd'.repeat(120)));
  for (const bytes of [0, 1, 512, 1_500]) fs.writeFileSync(join(root, String(bytes)), Buffer.alloc(bytes));
  fs.writeFileSync(join(root, 'sparse'), 'start');
  fs.truncateSync(join(root, 'sparse'), 100_000);
  fs.symlinkSync('1', join(root, 'link'));
  fs.linkSync(join(root, '512'), join(root, 'same'));
  return execFileSync('tar', ['-c', '--format=posix', '--sparse', '--blocking-factor=1', '-C', root, '.']);
}

/** What gets written if the source fails after `bytes`. */
async function written(tar: Buffer, bytes: number): Promise<Buffer> {
  async function* source(): AsyncGenerator<Buffer> {
    for (let at = 0; at < Math.min(bytes, tar.length); at += 700)
      yield tar.subarray(at, Math.min(at + 700, bytes));
    if (bytes <= tar.length) throw new Error('interrupted');
  }
  const parts: Uint8Array[] = [];
  const failure = await (async () => {
    for await (const part of cutSafe(source())) parts.push(part);
  })().catch((error: unknown) => error);
  expect(failure).toEqual(bytes <= tar.length ? new Error('interrupted') : undefined);
  return Buffer.concat(parts);
}

const isAccepted = (input: Buffer): boolean => spawnSync('tar', ['-t'], { input }).status === 0;

test.skipIf(!isGnu)(
  'a whole archive passes unchanged, and tar rejects it after any interruption',
  async () => {
    const tar = archive();
    expect(await written(tar, Infinity)).toEqual(tar);
    const accepted = { plain: 0, guarded: 0 };
    for (let bytes = 512; bytes <= tar.length; bytes += 512) {
      accepted.plain += Number(isAccepted(tar.subarray(0, bytes)));
      accepted.guarded += Number(isAccepted(await written(tar, bytes)));
    }
    expect(accepted.plain).toBeGreaterThan(8);
    expect(accepted.guarded).toBe(0);
  },
);
