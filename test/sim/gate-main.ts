// The mutation gate: puts each known bug back, and exits with status 1 if the simulators miss one.
//   npm run sim:mutants -- --only TEXT       only bugs whose name contains TEXT
//   npm run sim:mutants -- --without TEXT    all other bugs (twice, with "whole:" and "life:", leaves those of the Raft core)
//   npm run sim:mutants -- --shard 1/2       every second bug, starting with the first
//   npm run sim:mutants -- --record          also updates their rows in findings.tsv
//
// Two known bugs are left out, because no sequence of events exposes them. Unit tests cover both:
//   - A leader accepts a write that was forwarded for another term. Its response is still correct: the term only saves the
//     forwarder from waiting for a late response.
//   - Apply accepts a command from a controller of an earlier term. It never receives one: the core handles a leader's proposals
//     before the input that ends its term, and a peer leads again only after a durable vote.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { type Finding, recordedSeed, recordOf } from './gate-record.ts';
import { seedsOfRate } from './mutation-gate.ts';
import { root } from './rebuilt.ts';
import { type Suspect, suspects } from './suspects.ts';

const record = join(root, 'test/sim/findings.tsv');

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const readRecord = (): string => (existsSync(record) ? readFileSync(record, 'utf8') : '');

/** A new record gets the lowest seed. Otherwise the recorded one goes first, which saves most of the search. */
async function find({ name, hunt }: Suspect, records: boolean): Promise<Finding> {
  const likely = records ? undefined : recordedSeed(readRecord(), name);
  const { verdict, failed } = await hunt({ counts: records, likely });
  if (verdict.kind === 'missed') return { name, seed: undefined, failed, failure: 'missed' };
  const failure = (verdict.failure.split('\n')[0] ?? '').replace(/^at [0-9.]+ ms: /, '');
  return { name, seed: verdict.seeds, failed, failure };
}

interface Choice {
  readonly only?: string | undefined;
  readonly without?: readonly string[] | undefined;
  readonly shard?: string | undefined;
  readonly record?: boolean | undefined;
}

async function main({
  only = '',
  without = [],
  shard = '1/1',
  record: records = false,
}: Choice): Promise<void> {
  const [part = 0, parts = 0] = shard.split('/').map(Number);
  const chosen = suspects
    .filter(({ name }) => name.includes(only) && !without.some((text) => name.includes(text)))
    .filter((_, index) => index % parts === part - 1);
  const findings: Finding[] = [];
  for (const suspect of chosen) {
    const finding = await find(suspect, records).catch((error: unknown): Finding => ({
      name: suspect.name,
      seed: undefined,
      failed: undefined,
      failure: messageOf(error),
    }));
    findings.push(finding);
    const { name, seed = 'missed', failed, failure } = finding;
    const of = failed === undefined ? '' : ` (${failed} of ${seedsOfRate})`;
    write(`${String(seed).padStart(6)}${of}  ${name} (${suspect.source})\n        ${failure.slice(0, 200)}`);
    if (!records) continue;
    const names = suspects.map((each) => each.name);
    writeFileSync(record, recordOf(readRecord(), [finding], names));
  }
  const found = findings.filter(({ seed }) => seed !== undefined).length;
  write(`${found} passed, ${chosen.length - found} failed`);
  process.exitCode = found > 0 && found === chosen.length ? 0 : 1;
}

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    without: { type: 'string', multiple: true },
    shard: { type: 'string' },
    record: { type: 'boolean' },
  },
});
await main(values);
