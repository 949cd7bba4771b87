// Which changes at the origin of mounted files replace the cluster's copy.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ModuleHost } from '../../agent/module.ts';
import { Origins } from '../../agent/mounts/origins.ts';
import {
  noteName,
  noteTitle,
  type PathRecord,
  recordFileOf,
  recordsDirectoryOf,
} from '../../agent/volumes/host-paths/record.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

interface Rig {
  readonly certificates: string;
  readonly file: string;
  /** `meanwhile` happens between the check that the files are at rest, and their packing. */
  readonly read: (path: string, meanwhile?: () => void) => ReturnType<Origins['read']>;
  readonly convert: (fields?: Partial<PathRecord>) => void;
}

async function withCertificate(): Promise<Rig> {
  const directory = fs.realpathSync(await tempDirectory());
  const certificates = join(directory, 'site', 'certificates');
  const file = join(certificates, 'site.pem');
  for (const one of [certificates, recordsDirectoryOf(directory)]) fs.mkdirSync(one, { recursive: true });
  fs.writeFileSync(file, 'renewed');
  const archives = { upload: async () => {} } as unknown as ModuleHost['archives'];
  const origins = new Origins({ directory, archives, log: () => {} });
  const laterMs = Date.now() + 3_600_000;
  const now = vi.spyOn(Date, 'now');
  onTestFinished(() => now.mockRestore());
  const record: PathRecord = {
    format: 1,
    name: 'certificates',
    uid: 'a'.repeat(32),
    app: 'certbot',
    path: certificates,
    mode: 0o755,
    phase: 'covered',
    time: '',
    stash: '',
    hasOriginal: true,
    wasUsed: true,
    parts: [],
  };
  return {
    certificates,
    file,
    read(path, meanwhile) {
      now.mockImplementation(() => (meanwhile?.(), laterMs));
      return origins.read({ path, plain: 'earlier', isSecure: false });
    },
    convert: (fields) =>
      fs.writeFileSync(recordFileOf(directory, record.uid), JSON.stringify({ ...record, ...fields })),
  };
}

test('a file that has lost its content does not replace the copy', async () => {
  const { certificates, file, read } = await withCertificate();
  expect((await read(file)).changed).toEqual({ path: file, files: expect.any(Object) });
  fs.truncateSync(file);
  expect([await read(file), await read(certificates)]).toEqual([{}, {}]);
});

test('a write that begins just before the packing is awaited', async () => {
  const { file, read } = await withCertificate();
  expect(await read(file, () => fs.writeFileSync(file, 'ha'))).toEqual({ isChanging: true });
});

test('an origin that another app has converted is followed while its path shows the volume', async () => {
  const { certificates, file, read, convert } = await withCertificate();
  convert();
  for (const path of [file, certificates]) expect((await read(path)).changed?.isInVolume).toBe(true);
  fs.renameSync(file, join(certificates, noteName));
  expect([await read(file), await read(certificates)]).toEqual([{}, {}]);
});

test('an origin that contains a converted directory is followed while that shows the volume', async () => {
  const { certificates, file, read, convert } = await withCertificate();
  convert();
  expect((await read(dirname(certificates))).changed?.isInVolume).toBe(true);
  fs.renameSync(file, join(certificates, noteName));
  expect(await read(dirname(certificates))).toEqual({});
});

test('a converted file is followed while it shows the volume', async () => {
  const { certificates, file, read, convert } = await withCertificate();
  convert({ path: file, file: 'site.pem' });
  for (const path of [file, certificates]) expect((await read(path)).changed?.isInVolume).toBe(true);
  fs.writeFileSync(file, `${noteTitle}\n`);
  expect([await read(file), await read(certificates)]).toEqual([{}, {}]);
});
