// These tests start the helper programs of the build.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { callWithSecrets } from '../../agent/runtimes/containers/secret-call.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { callHelper, streamHelper } from '../../src/platform/process/call-helper.ts';
import { readLine } from '../../src/platform/process/read-line.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';

test.each([
  [['one\ntwo\n'], 'one', 'two\n'],
  [['o', 'ne', '\n', 'two'], 'one', 'two'],
  [['one\n'], 'one', ''],
  [['one'], 'one', ''],
  [[], '', ''],
])('the first line of %j is split from the rest', async (chunks, line, rest) => {
  const stream = Readable.from(chunks, { objectMode: false });
  expect([await readLine(stream), await text(stream)]).toEqual([line, rest]);
});

// Released builds send most requests without a line break.
test.each([
  ['secretMasker', '{"credentials":"/nowhere","secrets":[["a",{}]],"texts":["a"]}', null, 'null', /^$/],
  ['containerSecrets', '{"opening":"/nowhere"}', 1, '', /^[^\n]*\/nowhere[^\n]*$/],
  ['userFiles', '{"kind":"isFolder","directory":"/","path":"."}\n', null, 'true', /^$/],
  ['userFiles', '{\n', 1, '', /^\{"message":".+","isOrionError":false\}$/],
] as const)('%s responds to %j in its released format', async (name, input, status, stdout, stderr) => {
  const outcome = await tryRun([process.execPath, helperPath(name)], { ...quickTool, input });
  expect(outcome).toMatchObject({ stdout, stderr: expect.stringMatching(stderr) });
  expect(outcome.error?.status ?? null).toBe(status);
});

test('a call fails with the reason of the helper, and without its request', async () => {
  const request = { opening: '/nowhere', password: 'hunter2' };
  const reason = /^(?!.*hunter2)ENOENT.*nowhere/s;
  await expect(callHelper('containerSecrets', request, quickTool)).rejects.toThrow(reason);
  await expect(text(streamHelper('containerSecrets', request, quickTool))).rejects.toThrow(reason);
});

test('a request with secrets fails if the engine does not respond in time', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-helper-'));
  const socket = join(directory, 'engine');
  const engine = createServer((connection) => connection.resume()).listen(socket);
  onTestFinished(() => {
    engine.close();
    rmSync(directory, { recursive: true });
  });
  const opening = join(directory, 'opening');
  writeFileSync(opening, JSON.stringify({ credentials: opening, used: { versions: {}, env: {} } }));
  const call = { socket, opening, path: '/containers/create', timeoutMs: 50 };
  await expect(
    callWithSecrets({ ...call, kind: 'create', body: { Image: 'app', Env: [], Labels: {} }, files: [] }),
  ).rejects.toThrow('has not answered for 0.05 s');
});

test('a large stream passes from one helper into another', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-helper-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const content = 'line\n'.repeat(1_000_000);
  writeFileSync(join(directory, 'file'), content);
  mkdirSync(join(directory, 'copy'));
  const inputStream = streamHelper('userFiles', { kind: 'copyOut', directory, path: 'file' }, quickTool);
  await callHelper('userFiles', { kind: 'copyIn', directory, path: 'copy' }, { ...quickTool, inputStream });
  expect(readFileSync(join(directory, 'copy/file'), 'utf8') === content).toBe(true);
});
