// Records what a release makes of random logs and those of its tests: entries, and the state's hash after each. In a checkout of
// that release, follow record-tests.ts, and run `npx tsx test/released/record-log.ts`. It writes level-N.json.gz for apply-log.test.ts,
// and reasons-N.json for refusals.test.ts.

import * as fc from 'fast-check';
import { readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';
import { supportedLevel } from '../../src/model/level.ts';
import type { Applicable } from '../../src/server/state/state.ts';
import { newState } from '../state/lab.ts';
import { life, live } from '../state/lives.ts';
import { countArguments } from './reasons.ts';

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
  .filter((line) => line.length < logCharsMax && line.includes(`"level":${supportedLevel}`))
  .map((line) => JSON.parse(line) as Applicable[]);

const kindOf = ({ payload }: Applicable): string =>
  payload.kind === 'command' ? payload.command.kind : payload.kind;

function raisedFurther(entry: Applicable): Applicable {
  const command = entry.payload.kind === 'command' ? entry.payload.command : undefined;
  if (command?.kind !== 'level.raise' || command.level !== supportedLevel - 1) return entry;
  return { ...entry, payload: { kind: 'command', command: { ...command, level: supportedLevel } } };
}

/** Many tests stay at the level that brought their commands. The logs of the level below provide those commands. */
const kinds = new Set([...random, ...tested].flat().map(kindOf));
const below = gunzipSync(readFileSync(`test/released/level-${supportedLevel - 1}.json.gz`));
const inherited = (JSON.parse(String(below)) as { entries: Applicable[] }[])
  .filter(({ entries }) => entries.some((entry) => !kinds.has(kindOf(entry))))
  .map(({ entries }) => entries.map(raisedFurther));

const logs = [...random, ...tested, ...inherited].flatMap((log) => {
  const entries = JSON.parse(JSON.stringify(log.map(asAsked))) as Applicable[];
  const state = newState();
  try {
    const hashes = entries.map((entry) => {
      state.apply(entry);
      return state.hash().slice(0, 8);
    });
    return [{ entries, hashes }];
  } catch {
    return []; // Of a test that breaks an assertion on purpose.
  }
});
writeFileSync(`level-${supportedLevel}.json.gz`, gzipSync(JSON.stringify(logs), { level: 9 }));
writeFileSync(`reasons-${supportedLevel}.json`, `${JSON.stringify(countArguments(), undefined, 2)}\n`);
