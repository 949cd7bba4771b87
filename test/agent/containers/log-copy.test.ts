// The last read of a container's output, from an engine that the test plays.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { endOfOutput, LogCopy } from '../../../agent/runtimes/containers/log-copy.ts';
import { LogPositionFile } from '../../../agent/runtimes/containers/log-position.ts';
import type { Engine, EngineRequest } from '../../../src/platform/engine/engine.ts';
import { tempDirectory } from '../../storage/temp-directory.ts';

const entry = (nanos: number, text: string): string => `2020-01-01T00:00:00.00000000${nanos}Z ${text}`;

function frameOf(line: string): Buffer {
  const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(line.length, 4);
  return Buffer.concat([header, Buffer.from(line)]);
}

/** Its stream ends after `streamed` entries. `scans` has the other requests that make it read all of them. */
function engineWith(lines: readonly string[], streamed: number, isPodman = false) {
  const scans: string[] = [];
  const open = async ({ path }: EngineRequest): Promise<Readable> => {
    const query = new URLSearchParams(path.split('?')[1]);
    if (!query.has('tail') && !query.has('follow')) scans.push(path);
    const read = query.has('follow') ? lines.slice(0, streamed) : lines.slice(-Number(query.get('tail')));
    const since = Number(query.get('since')) * 1_000;
    return Readable.from(read.filter((one) => Date.parse(one.split(' ')[0] ?? '') >= since).map(frameOf));
  };
  const engine = { open, isPodman: async () => isPodman } as unknown as Engine;
  return { scans, source: { engine, container: 'c', logPath: undefined, hasTerminal: false } };
}

test.each([
  ['no output', [], 0, false, 0],
  ['a whole stream', [entry(1, 'a\n'), entry(2, 'b\n')], 2, false, 0],
  ['a stream that has not begun', [entry(1, 'a\n')], 0, false, 1],
  ['a stream that lacks a repeated line', [entry(1, 'a\n'), entry(2, 'a\n')], 1, false, 1],
  ['a stream that lacks a part of a long line', [entry(1, 'a'), entry(1, 'a')], 1, false, 1],
  ['lines of Podman with one timestamp', [entry(1, 'a\n'), entry(1, 'a\n')], 1, true, 1],
])('the log is complete after %s', async (_what, lines, streamed, isPodman, scanCount) => {
  const directory = await tempDirectory();
  const [logFile, positionFile] = [join(directory, 'log'), join(directory, 'position')];
  writeFileSync(logFile, '');
  new LogPositionFile(positionFile).begin();
  const { source, scans } = engineWith(lines, streamed, isPodman);
  const copy = new LogCopy({ ...source, logFile, positionFile });
  copy.follow();
  await copy.complete();
  expect(readFileSync(logFile, 'utf8')).toBe(lines.map((one) => one.split(' ')[1]).join(''));
  expect(scans).toHaveLength(scanCount);
});

test('a restart counts earlier output only if that is recent', async () => {
  const old = engineWith([entry(1, 'a\n')], 0);
  expect(await endOfOutput(old.source)).toMatchObject({ entries: 0 });
  expect(old.scans).toEqual([]);
  const recent = engineWith(['2999-01-01T00:00:00.000000001Z a\n'], 0);
  expect(await endOfOutput(recent.source)).toMatchObject({ entries: 1 });
});
