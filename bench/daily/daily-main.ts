// The daily benchmark, which docs/internals/benchmarks.md describes. daily.ts starts this program.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type Column, renderTable } from '../../src/cli/output/table.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { buildIn, currentBuild } from '../../test/released/build.ts';
import { openRegistry, packVersion } from '../homelab/apps.ts';
import { createSwitch, machinesIn, shell } from '../homelab/machine.ts';
import { median } from '../median.ts';
import { keep } from './keep.ts';
import type { NamedRow } from './rows.ts';
import { parseSetting, type Setting } from './setting.ts';
import { type Sample, Side } from './side.ts';

assert.equal(process.pid, 1, 'start it with `npm run bench -- daily`, which isolates it');
const [directory = '', ...args] = process.argv.slice(2);
const setting = parseSetting(args);
const machines = machinesIn(directory);
const { before } = setting;
const counterpart = new Side('counterpart', machines.compose, setting);
const sides = [
  counterpart,
  ...(before === undefined ? [] : [new Side('before', machines.release, setting, buildIn(before))]),
  new Side('orion', machines.orion, setting, currentBuild),
];

type Print = (text: string) => void;

interface Result {
  readonly row: string;
  readonly samples: ReadonlyMap<Side, readonly Sample[]>;
}

const medianOf = ({ samples }: Result, side: Side, figure: keyof Sample): number =>
  median((samples.get(side) ?? []).map((sample) => sample[figure]));

function columnsOf(side: Side): readonly Column<Result>[] {
  const time = (result: Result): string => {
    const percent = Math.round(100 * medianOf(result, side, 'share'));
    return `${Math.round(medianOf(result, side, 'ms'))}${percent < 100 ? ` (${percent} % arrived)` : ''}`;
  };
  const ratio = (result: Result): string =>
    (medianOf(result, side, 'ms') / medianOf(result, counterpart, 'ms')).toFixed(1);
  return [
    { title: `${side.name.toUpperCase()} MS`, cell: time },
    ...(side === counterpart ? [] : [{ title: '×', cell: ratio }]),
    { title: 'CPU MS', cell: (result) => String(Math.round(medianOf(result, side, 'cpuMs'))) },
  ];
}

function jsonOf({ row, samples }: Result): string {
  const times = [...samples].map(([{ name }, own]) => [`${name}Ms`, own.map(({ ms }) => Math.round(ms))]);
  return JSON.stringify({ bench: 'daily', row, ...Object.fromEntries(times) });
}

const stamped = (text: string): string => `[${Math.round(process.uptime())} s] ${text}\n`;
let runs = 0;

async function measureRow(row: NamedRow, rounds: number): Promise<Result> {
  const samples = new Map(sides.map((side): [Side, Sample[]] => [side, []]));
  for (let round = 0; round < rounds; round += 1) {
    runs += 1;
    if (row.needsImage) registry.moveTag(await packVersion(directory, runs));
    for (const [side, own] of samples) own.push(await side.measure(row, runs));
  }
  return { row: row.name, samples };
}

/** A row that fails does not end the others. Resolves with whether all have worked. */
async function measure({ rows, rounds }: Setting, print: Print, say = print): Promise<boolean> {
  const results: Result[] = [];
  for (const row of rows) {
    try {
      const result = await measureRow(row, rounds);
      results.push(result);
      const times = sides.map((side) => `${side.name} ${Math.round(medianOf(result, side, 'ms'))} ms`);
      say(stamped(`${row.name}: ${times.join(', ')}`));
    } catch (error) {
      say(stamped(`${row.name} has failed: ${messageOf(error)}`));
    }
  }
  const table = renderTable<Result>(
    [{ title: 'ROW', cell: ({ row }) => row }, ...sides.flatMap(columnsOf)],
    results,
  );
  if (results.length > 0) print(`${table}${results.map(jsonOf).join('\n')}\n`);
  return results.length === rows.length;
}

const say: Print = (text) => void process.stderr.write(text);

await createSwitch();
const registry = await openRegistry(directory);
// One file system for all disks, which fills up before the host's memory does.
const memory = setting.disks === 'memory' ? join(directory, 'memory') : undefined;
if (memory !== undefined) await shell('mkdir "$1"; mount -t tmpfs none "$1"', memory);
say(stamped('starting the machines'));
await Promise.all(sides.map((side) => side.setUp(memory)));
say(stamped('the app runs on each side'));
if (!(await measure(setting, (text) => void process.stdout.write(text), say))) process.exitCode = 1;
if (setting.keep) await keep(directory, sides, (words, print) => measure(parseSetting(words), print));
registry.close();
