// Docker's log files, which the test writes and rotates as Docker does.

import { appendFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { endOf, entriesOfFile } from '../../../agent/runtimes/containers/log-files.ts';
import { tempDirectory } from '../../storage/temp-directory.ts';

async function dockerLog() {
  const path = join(await tempDirectory(), 'c-json.log');
  writeFileSync(path, '');
  const time = '2020-01-01T00:00:00.123456789Z';
  return {
    path,
    write: (log: string) => appendFileSync(path, `${JSON.stringify({ log, stream: 'stdout', time })}\n`),
    end: () => endOf(statSync(path)),
    rotate() {
      renameSync(path, `${path}.1`);
      writeFileSync(path, '');
    },
  };
}

async function textOf(batches: ReturnType<typeof entriesOfFile>, last?: string): Promise<string> {
  let text = '';
  for (;;) {
    const { done, value } = await batches.next();
    if (done === true) return text;
    text += value.entries.map((entry) => entry.text).join('');
    if (last !== undefined && text.endsWith(last)) return text;
  }
}

test('a follower gets each line once, also if it misses a rotation', async () => {
  const log = await dockerLog();
  const following = new AbortController();
  log.write('earlier\n');
  const batches = entriesOfFile(log.path, log.end(), following.signal);
  onTestFinished(async () => {
    following.abort();
    await batches.return(undefined);
  });
  log.write('größe\n');
  expect(await textOf(batches, '\n')).toBe('größe\n');
  for (const round of [1, 2, 3]) {
    log.write('a\n');
    log.rotate();
    log.write('b\n');
    log.rotate();
    log.write(`${round}\n`);
    expect(await textOf(batches, `${round}\n`)).toBe(`a\nb\n${round}\n`);
  }
});

test('the next agent continues in the file that was rotated meanwhile, and skips a damaged line', async () => {
  const log = await dockerLog();
  log.write('copied\n');
  const start = log.end();
  log.write('a part, ');
  log.rotate();
  log.write('and the rest\n');
  appendFileSync(log.path, '\0\0\0{"log":"cut\n');
  log.write('last\n');
  expect(await textOf(entriesOfFile(log.path, start))).toBe('a part, and the rest\nlast\n');
});

test('a later file with the same inode is read from its start', async () => {
  const log = await dockerLog();
  log.write('a\n');
  log.rotate();
  log.write('b\n');
  expect(await textOf(entriesOfFile(log.path, { ...log.end(), bornMs: 1 }))).toBe('a\nb\n');
});

test('a follower continues in a file that was emptied, and gets the end of a removed container', async () => {
  const log = await dockerLog();
  const following = new AbortController();
  const batches = entriesOfFile(log.path, undefined, following.signal);
  log.write('a long line\n');
  expect(await textOf(batches, '\n')).toBe('a long line\n');
  writeFileSync(log.path, '');
  log.write('short\n');
  expect(await textOf(batches, '\n')).toBe('short\n');
  log.write('last\n');
  rmSync(log.path);
  following.abort();
  expect(await textOf(batches)).toBe('last\n');
});
