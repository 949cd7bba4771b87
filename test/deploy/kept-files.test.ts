// The files that a push and `orion start` keep for an app.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { changeOfFiles, type Imported, recordFiles } from '../../src/cli/commands/services/start-files.ts';
import { PushLock } from '../../src/cli/deploy/push-record.ts';
import type { OrionClient } from '../../src/client/index.ts';
import { documentOfDraft } from '../../src/importing/draft.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { labelAsImported } from '../../src/project/detect/origin.ts';
import { importCompose } from '../../src/project/other-tools/compose/compose.ts';
import { filesAfter } from '../../src/project/pushed.ts';
import { folderWith } from '../importing/folder.ts';
import { Lab } from '../state/lab.ts';

test('after a failed push with other files, the last good commit has its own, and a fix has the others', () => {
  const [good, fix] = ['a'.repeat(40), 'b'.repeat(40)];
  const deployed = { commit: good, ref: 'refs/heads/main', hasPrograms: true, files: ['Dockerfile'] };
  const overwritten = { ...deployed, isOverwritten: true, laterFiles: ['compose.yaml'] };
  expect(filesAfter(deployed, fix)).toEqual(['Dockerfile']);
  expect(filesAfter(overwritten, good)).toEqual(['Dockerfile']);
  expect(filesAfter(overwritten, fix)).toEqual(['compose.yaml']);
});

test('the files of a failed first push are forgotten once its app is deleted', async () => {
  const setting = { metadata: { resourceVersion: '1' }, spec: { data: '{"firstFiles":["wrong.yaml"]}' } };
  const client = {
    get: async () => setting,
    listAll: async () => ({ items: [] }),
    putSetting: async () => setting,
    delete: vi.fn<() => Promise<void>>(),
  };
  const options = { signal: new AbortController().signal, onWait: () => undefined };
  await (await PushLock.acquire(client as unknown as OrionClient, 'shop', options)).release();
  expect(client.delete).toHaveBeenCalledOnce();
});

test('a start does not suggest a file that is gone', () => {
  const text = 'services: { web: { image: web } }';
  const directory = folderWith({ 'compose.yaml': text, 'compose.override.yaml': text });
  const env = { XDG_CONFIG_HOME: folderWith({}) };
  const imported = (): Imported => importCompose([directory], { name: undefined, profiles: [], env: {} });
  const first = imported();
  labelAsImported(first);
  const lab = new Lab();
  const manifests = parseManifests(JSON.stringify(documentOfDraft(first)), 'json');
  lab.run({ kind: 'manifest.apply', manifests, prune: false });
  const programs = [lab.service('shop-web')];
  recordFiles(first, programs, { env, say: () => undefined });
  rmSync(join(directory, 'compose.override.yaml'));
  expect(changeOfFiles(imported(), programs, { given: [directory], env })).toMatch(
    /to keep its files, restore \S*compose.override.yaml\)$/,
  );
});
