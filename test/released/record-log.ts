// Records what a release makes of random logs and those of its tests: rows, entries, and the state's hash after each. In a checkout of
// that release, follow record-tests.ts, and run `npx tsx test/released/record-log.ts`. It writes level-N.json.br for apply-log.test.ts,
// and reasons-N.json for refusals.test.ts.

import * as fc from 'fast-check';
import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';
import { supportedLevel } from '../../src/model/level.ts';
import type { Applicable, State } from '../../src/server/state/state.ts';
import { life, live } from '../state/lives.ts';
import { countArguments } from './reasons.ts';
import { type RecordedLog, startOf, stateAt } from './recorded-log.ts';

/** Leaves out the tests of size limits. */
const logCharsMax = 100_000;

/** Users' commands as users send them: what became of each is remembered in the state, the words of a refusal included. */
function asAsked(entry: Applicable): Applicable {
  if (entry.payload.kind !== 'command' || 'fence' in entry.payload.command) return entry;
  if (entry.payload.command.origin !== undefined) return entry;
  const { requestId, ...command } = entry.payload.command;
  const origin = {
    actor: 'anonymous',
    method: 'POST',
    path: `/api/${command.kind}`,
    from: '127.0.0.1',
    agent: 'test',
    operation: String(requestId),
  };
  return { ...entry, payload: { kind: 'command', command: { ...command, origin } } };
}

/** Makes two of the services containers with data on their node. */
function withData(step: Step): Step {
  if (step.kind !== 'apply' || step.service === 'web') return step;
  const mounts = [
    { source: '/srv/data', target: '/data', ...(step.service !== 'api' && { readOnly: true as const }) },
  ];
  return { ...step, spec: { ...step.spec, runtime: 'container', image: 'postgres:17', mounts } };
}

type Step = Parameters<typeof live>[0][number];

/** A life is a few steps long; in a long one more comes together. */
const lives = fc.sample(life, { numRuns: 1_200, seed: 1 });
const random = Array.from({ length: 40 }, (_, at) => {
  const steps = lives.slice(at * 30, at * 30 + 30).flat();
  return live([{ kind: 'raiseLevel' }, ...steps.map(withData)]).log;
});
const tested = [...new Set(readFileSync('tested-logs.jsonl', 'utf8').trimEnd().split('\n'))]
  .filter((line) => line.length < logCharsMax)
  .map((line) => JSON.parse(line) as Applicable[]);

const empty = { applied: 0, clusterId: '', rows: [] };

/** Raises the level between two entries of a log. The next one keeps its index, because the names of replicas depend on it. */
function raised(state: State, { index, term, time }: Applicable): RecordedLog['start'] {
  const body = { kind: 'level.raise', fence: { term }, level: supportedLevel } as const;
  const command = { ...body, schema: 1, requestId: '' } as const;
  state.apply({ index, term, time, payload: { kind: 'command', command } });
  const { clusterId, rows } = startOf(state);
  return { applied: index - 1, clusterId, rows: rows.filter(({ kind }) => kind !== 'Changes') };
}

const isRaise = ({ payload }: Applicable): boolean =>
  payload.kind === 'genesis' || (payload.kind === 'command' && payload.command.kind === 'level.raise');

/** Records `log` from its entry at `from` on. The entries before it leave the rows of the lower level at which they ran. */
function record(log: readonly Applicable[], from: number): readonly RecordedLog[] {
  const [first, ...rest] = log.slice(from);
  if (first === undefined) return [];
  const before = stateAt(empty);
  for (const entry of log.slice(0, from)) before.apply(entry);
  const start = JSON.parse(JSON.stringify(raised(before, first))) as RecordedLog['start'];
  const state = stateAt(start);
  const entries = [first, ...rest];
  const hashes = entries.map((entry) => {
    state.apply(entry);
    return state.hash().slice(0, 8);
  });
  return [{ start, entries, hashes }];
}

const logs = [...random, ...tested].flatMap((source, at) => {
  const log = JSON.parse(JSON.stringify(source.map(asAsked))) as Applicable[];
  const from = log.findLastIndex(isRaise) + 1;
  // Every third log changes its level halfway, so that this level meets older rows.
  const middle = Math.ceil((from + log.length) / 2);
  try {
    return record(log, at % 3 === 2 ? middle : from);
  } catch {
    return []; // Of a test that breaks an assertion on purpose.
  }
});
const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
writeFileSync(`level-${supportedLevel}.json.br`, brotliCompressSync(JSON.stringify(logs), { params }));
writeFileSync(`reasons-${supportedLevel}.json`, `${JSON.stringify(countArguments(), undefined, 2)}\n`);
