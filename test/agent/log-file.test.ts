// A log file: written by others, read with times, kept within its bound.

import * as fc from 'fast-check';
import {
  appendFileSync,
  closeSync,
  openSync,
  readFileSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { agentLimits } from '../../agent/limits.ts';
import { cutMark } from '../../agent/logs/cut.ts';
import { LogFile } from '../../agent/logs/file.ts';
import { LogReader } from '../../agent/logs/reader.ts';
import { temporaryDirectory } from './rig.ts';

const all = { from: 0, linesMax: 1_000_000, withRest: false };
const texts = (file: LogFile, options = all): string[] => file.read(options).map(({ text }) => text);

const create = (bytesMax = 1_000_000): { path: string; file: LogFile } => {
  const path = join(temporaryDirectory(), 'a.log');
  return { path, file: new LogFile(path, bytesMax) };
};

test('a line has the time at which the agent first read its end, also after a restart of the agent', () => {
  const { path, file } = create();
  appendFileSync(path, 'one\ntw');
  file.poll(1_000);
  appendFileSync(path, 'o\nthree\n');
  file.poll(2_000);
  const expected = [
    { text: 'one', timeMs: 1_000, end: 4 },
    { text: 'two', timeMs: 2_000, end: 8 },
    { text: 'three', timeMs: 2_000, end: 14 },
  ];
  expect(file.read(all)).toEqual(expected);
  appendFileSync(path, 'unseen\n');
  const again = new LogFile(path, 1_000_000);
  again.poll(3_000);
  expect(again.read(all)).toEqual([...expected, { text: 'unseen', timeMs: 3_000, end: 21 }]);
});

test('what has no newline yet is held back, unless the rest is asked for', () => {
  const { path, file } = create();
  appendFileSync(path, 'one\ntwo');
  file.poll(1);
  expect(texts(file)).toEqual(['one']);
  expect(texts(file, { ...all, withRest: true })).toEqual(['one', 'two']);
});

test('the last n lines are found from the end', () => {
  const line = fc.string({ maxLength: 20 }).map((text) => text.replaceAll('\n', ' '));
  fc.assert(
    fc.property(fc.array(line, { maxLength: 30 }), fc.nat(35), (lines, count) => {
      const { path, file } = create();
      appendFileSync(path, lines.map((text) => `${text}\n`).join(''));
      file.poll(1);
      const expected = count === 0 ? [] : lines.slice(-count);
      expect(texts(file, { ...all, from: file.positionOfLast(count) })).toEqual(expected);
      expect(file.last(count)).toEqual(expected);
    }),
    { numRuns: 50 },
  );
});

test('a longer line is cut at its bound, and the next one is whole', () => {
  const { path, file } = create();
  appendFileSync(path, `${'x'.repeat(agentLimits.logReadBytes * 2)}\nnext\n`);
  file.poll(1);
  const [long, next] = texts(file);
  expect(long?.length).toBe(agentLimits.logLineBytesMax);
  expect(next).toBe('next');
});

test('past its bound the older half is given up, at the start of a line, and an appending writer goes on at the end', () => {
  const { path, file } = create(10_000);
  const writer = openSync(path, 'a');
  let written = 0;
  const lines: string[] = [];
  for (let round = 0; round < 50; round += 1) {
    for (let i = 0; i < 25; i += 1) writeSync(writer, `line ${(written += 1)}\n`);
    file.poll(round);
    expect(statSync(path).size).toBeLessThanOrEqual(10_000);
    const from = Number(/\d+$/.exec(lines.at(-1) ?? '')?.[0] ?? 0);
    lines.push(...texts(file).filter((text) => Number(/\d+$/.exec(text)?.[0]) > from));
  }
  closeSync(writer);
  expect(lines).toEqual(Array.from({ length: written }, (_, i) => `line ${i + 1}`));
  expect(statSync(path).size).toBeGreaterThan(4_000);
  expect(readFileSync(path, 'utf8')).toMatch(/^line \d+\n/);
});

test('a reader goes on where it was when the front is given up, and times stay with their lines', () => {
  const { path, file } = create(100);
  appendFileSync(path, `${'a'.repeat(59)}\n`);
  file.poll(1);
  appendFileSync(path, `${'b'.repeat(29)}\n${'c'.repeat(29)}\n`);
  file.poll(2);
  expect(file.read({ ...all, from: 60 })).toMatchObject(
    [
      { text: 'b'.repeat(29), timeMs: 2, end: 90 },
      { text: 'c'.repeat(29), timeMs: 2, end: 120 },
    ].slice(-file.read(all).length),
  );
  expect(file.end).toBe(120);
});

test('a file that somebody else cut is read anew', () => {
  const { path, file } = create();
  appendFileSync(path, 'old line\n');
  file.poll(1);
  const { end } = file;
  truncateSync(path, 0);
  appendFileSync(path, 'new\n');
  file.poll(2);
  expect(texts(file, { ...all, from: end })).toEqual(['new']);
});

test('moments of reading are bounded; lines keep a time not before they were read', () => {
  const { path, file } = create();
  for (let i = 0; i < agentLimits.logMarksMax + 10; i += 1) {
    if (i % 2_000 === 0 || i > agentLimits.logMarksMax) appendFileSync(path, `${i}\n`);
    file.poll(i);
  }
  for (const { text, timeMs } of file.read(all)) expect(timeMs).toBeGreaterThanOrEqual(Number(text));
});

test('a line without an end takes a bounded room, and none of the other lines', () => {
  const { path, file } = create(1_000_000);
  const others = Array.from({ length: 100 }, (_, i) => `line ${i}`);
  appendFileSync(path, others.map((line) => `${line}\n`).join(''));
  file.poll(1);
  for (let round = 0; round < 40; round += 1) {
    appendFileSync(path, 'x'.repeat(700_000));
    file.poll(2 + round);
    expect(statSync(path).size).toBeLessThanOrEqual(1_000_000);
  }
  expect(texts(file)).toEqual(others);
  expect(texts(file, { ...all, withRest: true }).at(-1)).toMatch(/^x+ \[\.\.\.\] \(too long, cut\)$/);
  appendFileSync(path, '\nafter it\n');
  file.poll(100);
  expect(texts(file).slice(0, 100)).toEqual(others);
  expect(texts(file).slice(100)).toEqual([expect.stringMatching(/^x+ \[/), 'after it']);
  expect(file.last(1)).toEqual(['after it']);
});

test('a long line that came as a whole, or while no agent was there, costs no other line either', () => {
  const { path, file } = create(100_000);
  for (const [round, bytes] of [150_000, 3_000_000].entries()) {
    appendFileSync(path, `before ${round}\n${'é'.repeat(bytes / 2)}\nafter ${round}\n`);
    file.poll(round);
    expect(statSync(path).size).toBeLessThanOrEqual(100_000);
  }
  const long = expect.stringMatching(/^é+ \[\.\.\.\] \(too long, cut\)$/);
  expect(texts(file)).toEqual(['before 0', long, 'after 0', 'before 1', long, 'after 1']);
});

test('gigabytes without a newline, written while no agent was there, cost no other line', () => {
  const { path, file } = create();
  appendFileSync(path, 'before\n');
  file.poll(1);
  truncateSync(path, 3_000_000_000); // a hole: it takes no room on the disk
  appendFileSync(path, '\nafter\n');
  file.poll(2);
  expect(statSync(path).size).toBeLessThanOrEqual(1_000_000);
  expect(texts(file)).toEqual(['before', expect.stringContaining(cutMark), 'after']);
});

test('a reader gets each line once, in order, and hears how many it missed', () => {
  const length = fc.oneof(
    { arbitrary: fc.nat(60), weight: 9 },
    { arbitrary: fc.integer({ min: 500, max: 9_000 }), weight: 1 },
  );
  const round = fc.record({ lengths: fc.array(length, { minLength: 1, maxLength: 40 }), reads: fc.nat(50) });
  fc.assert(
    fc.property(fc.array(round, { maxLength: 20 }), (rounds) => {
      const { path, file } = create(2_000);
      const reader = new LogReader(file, { tail: 0 });
      let written = 0;
      let next = 0;
      const read = (linesMax: number): number => {
        const { skipped, lines } = reader.next({ linesMax, withRest: false });
        next += skipped;
        for (const { text } of lines) {
          expect(text).toMatch(new RegExp(`^${next} x*( \\[|$)`));
          next += 1;
        }
        return lines.length;
      };
      for (const { lengths, reads } of rounds) {
        for (const one of lengths) appendFileSync(path, `${written++} ${'x'.repeat(one)}\n`);
        file.poll(1);
        expect(statSync(path).size).toBeLessThanOrEqual(2_000);
        read(reads);
      }
      while (read(10) > 0);
      expect(next).toBe(written);
    }),
    { numRuns: 60 },
  );
});

test('of a flood the newest lines stay, and a reader hears about how many went', () => {
  const { path, file } = create(1_000_000);
  const reader = new LogReader(file, { tail: 0 });
  const count = 200_000;
  appendFileSync(path, Array.from({ length: count }, (_, i) => `${i} ${'x'.repeat(i % 100)}\n`).join(''));
  file.poll(1);
  const { skipped, lines } = reader.next({ linesMax: count, withRest: false });
  expect(statSync(path).size).toBeLessThanOrEqual(500_000);
  expect(lines.at(-1)?.text).toMatch(new RegExp(`^${count - 1} `));
  const missed = Number.parseInt(lines[0]?.text ?? '', 10);
  expect(missed).toBe(count - lines.length);
  expect(Math.abs(skipped - missed)).toBeLessThan(missed / 50);
});

test('the mark of a line that was cut is written once', () => {
  const { path, file } = create();
  appendFileSync(
    path,
    `${'x'.repeat(agentLimits.logLineBytesMax + 1)}\n${'y'.repeat(agentLimits.logLineBytesMax)}\n`,
  );
  file.poll(1);
  const [long, whole] = texts(file);
  expect(long).toBe('x'.repeat(agentLimits.logLineBytesMax - cutMark.length) + cutMark);
  expect(whole).toBe('y'.repeat(agentLimits.logLineBytesMax));
});
