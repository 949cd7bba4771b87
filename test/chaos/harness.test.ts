// The parts of the harness that need no cluster: plans, options, broken builds, the clock and the timeline.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { assert, unreachable } from '../../src/lib/assert.ts';
import { Prng } from '../../src/lib/prng.ts';
import { projectRoot } from '../e2e/program.ts';
import { checks } from './checks/checks.ts';
import { bugPattern } from './checks/programs.ts';
import { designOf } from './design.ts';
import { drawRound, generalFaults, layerOf } from './faults/plan.ts';
import type { Entry } from './history.ts';
import { isReached } from './length.ts';
import { Machines } from './machines.ts';
import { requireLoaded } from './modules.ts';
import { commandOf, parseOptions } from './options.ts';
import { timelineOf } from './report/timeline.ts';
import { scenarios } from './scenarios.ts';

test('a seed decides a round, which has each fault alone and with one of another layer', () => {
  const [round = [], same, other] = [1, 1, 2].map((seed) =>
    drawRound(new Prng(seed), generalFaults, generalFaults),
  );
  expect(same).toEqual(round);
  expect(other).not.toEqual(round);
  expect(
    round
      .filter(({ length }) => length === 1)
      .flat()
      .sort(),
  ).toEqual(generalFaults.toSorted());
  expect(round.filter((step) => new Set(step.map(layerOf)).size === 2)).toHaveLength(generalFaults.length);
});

test('a fault that cannot happen is left out, with its reason', () => {
  const design = designOf({ scenario: scenarios.mix, seed: 3, network: 'loopback', step: undefined });
  expect([...design.faults, ...design.partners]).not.toContain('readdress');
  expect(design.omitted).toContain('readdress (needs namespaces)');
});

test('the printed command repeats the options', () => {
  const options = parseOptions(
    '--scenario kill --seconds 9 --kills 3 --writes 7 --seed 0 --fault kill-leader+loss --rate 2'.split(' '),
  );
  expect(parseOptions(commandOf({ scenario: 'kill' }, options).split(' ').slice(4))).toEqual(options);
});

test.each([
  ['--scenario nope', /--scenario is "nope": use one of mix, /],
  ['--seconds 1.5', /--seconds is "1.5": use a whole number/],
  ['--fault loss+line', /different layers/],
])('%s is refused', (line, message) => {
  expect(() => parseOptions(line.split(' '))).toThrow(message);
});

test('a change of a module that the binary does not import is refused', () => {
  expect(() => requireLoaded('src/lib/limits.js')).not.toThrow(); // preload/short-log.ts
  expect(() => requireLoaded('src/tooling/bundle-web.js')).toThrow(
    'does not import dist/src/tooling/bundle-web.js',
  );
});

test('the search in logs knows the texts of failed assertions', () => {
  expect(() => assert(false, 'a fact')).toThrow(bugPattern);
  expect(() => unreachable('a variant' as never)).toThrow(bugPattern);
});

test('a run goes on until it has reached its kills and its writes', () => {
  const span = { beginMs: 0, endMs: 1 };
  const fault = (name: string): Entry => ({ kind: 'fault', name, target: '', isTolerable: true, ...span });
  const answer = { status: 201, version: 1, url: '', outcome: 'ok', ...span } as const;
  const write = (key: string): Entry => ({ kind: 'repeat', key, value: 'first', ...answer });
  const history = [fault('loss+kill-leader'), fault('loss'), write('a'), write('a'), write('b')];
  const lengths = [{ kills: 1, writes: 2 }, { kills: 2 }, { writes: 3 }, {}];
  expect(lengths.map((length) => isReached(length, history, 0))).toEqual([true, false, false, false]);
});

test('a program sees the clock of its host', () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-clock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const machines = new Machines(directory, { hasClocks: true, hasDisks: false, hasShortLogs: false });
  const host = { name: 'box', address: '127.0.0.1', prefix: [], reach: async (url: string) => url };
  const [command, ...args] = [
    ...machines.prefixOf(host),
    process.execPath,
    '-p',
    '[Date.now(), +new Date()].join()',
  ];
  machines.setClock(host, -2 * 86_400);
  const seen = execFileSync(command, args, { encoding: 'utf8' }).split(',');
  expect(seen.map((ms) => Math.round((Number(ms) - Date.now()) / 86_400_000))).toEqual([-2, -2]);
});

test('the timeline places bars by their times, and escapes texts', () => {
  const html = timelineOf(
    [
      { kind: 'role', atMs: 1_000, peer: 'peer-1', role: 'leader', term: 3 },
      { kind: 'fault', name: 'loss', target: '"<x>', isTolerable: true, beginMs: 3_000, endMs: 8_000 },
    ],
    { title: 'run', summary: '<x>', epochMs: 0 },
  );
  expect(html).toMatch(/--at:2.00;--for:5.00[^>]*>loss</);
  expect(html).toMatch(/--at:0.00;--for:7.00[^>]*>leader, term 3</);
  expect(html).not.toContain('<x>');
});

test('the manual names every scenario, fault and check', () => {
  const manual = readFileSync(join(projectRoot, 'docs/internals/chaos.md'), 'utf8');
  const names = [...Object.keys(scenarios), ...generalFaults, ...Object.keys(checks)];
  expect(names.filter((name) => !manual.includes(`\`${name}\``))).toEqual([]);
});
