// The command line of `npm run chaos`.

import { parseArgs } from 'node:util';
import { freshSeed } from '../seed.ts';
import { type CheckName, checks } from './checks/checks.ts';
import type { Choices } from './design.ts';
import { faultNames, layerOf, type Step, stepOf } from './faults/plan.ts';
import type { Length } from './length.ts';
import { namespaceObstacle } from './network/namespaces.ts';
import { type ScenarioName, scenarios } from './scenarios.ts';

export const usage = `npm run chaos -- [options]        (docs/internals/chaos.md)

  --scenario NAME   ${Object.keys(scenarios).join(', ')}, or all (default: mix)
  --seconds N       how long each scenario injects faults (default: one round of its faults)
  --kills N         continue until N steps have killed a process
  --writes N        continue until N writes with idempotency keys are acknowledged
  --seed S          repeat the faults of an earlier run
  --fault A[+B]     only this fault, or these together
  --network KIND    namespaces (default with root) or loopback
  --rate N          multiply the request rate by N
  --watchers N      number of watchers
  --keep            keep the directory of a successful run
  --broken CHECK    run a build with a bug that CHECK must find; all runs every such build`;

export interface Options extends Omit<Choices, 'scenario'> {
  readonly scenarios: readonly ScenarioName[];
  readonly broken: readonly CheckName[];
  readonly length: Length;
  readonly traffic: { readonly rate?: number; readonly watchers?: number };
  readonly keep: boolean;
  readonly help: boolean;
}

/** Throws an error that names the wrong option. */
export function parseOptions(args: string[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const options = {
    scenario: text,
    seconds: text,
    kills: text,
    writes: text,
    seed: text,
    fault: text,
    network: text,
    rate: text,
    watchers: text,
    broken: text,
    keep: flag,
    help: flag,
  };
  const { values } = parseArgs({ args, options });
  const {
    scenario = 'mix',
    seconds,
    kills,
    writes,
    seed,
    fault,
    rate,
    watchers,
    broken,
    keep,
    help,
  } = values;
  const network = oneOf(
    'network',
    values.network ?? (namespaceObstacle === undefined ? 'namespaces' : 'loopback'),
    ['namespaces', 'loopback'],
  );
  if (network === 'namespaces' && namespaceObstacle !== undefined)
    throw new Error(`${namespaceObstacle}: use --network loopback`);
  return {
    scenarios: oneOrAll('scenario', scenario, scenarios),
    broken: broken === undefined ? [] : oneOrAll('broken', broken, checks),
    length: counts({ seconds, kills, writes }),
    seed: seed === undefined ? freshSeed : count('seed', seed),
    step: fault === undefined ? undefined : parseStep(fault),
    traffic: counts({ rate, watchers }),
    network,
    keep,
    help,
  };
}

/** The command that repeats one scenario, or one broken build, of a run. */
export function commandOf(
  subject: { readonly scenario: string } | { readonly broken: string },
  { seed, length, network, step, traffic }: Options,
): string {
  const given = Object.entries({ ...subject, seed, ...length, network, fault: step?.join('+'), ...traffic });
  return [
    'npm run chaos --',
    ...given.flatMap(([name, value]) => (value === undefined ? [] : [`--${name} ${value}`])),
  ].join(' ');
}

function parseStep(text: string): Step {
  const step = stepOf(text.split('+').map((name) => oneOf('fault', name, faultNames)));
  if (new Set(step.map(layerOf)).size === step.length) return step;
  throw new Error(`--fault is "${text}": combine faults of different layers, such as loss+kill-leader`);
}

function oneOf<const Name extends string>(option: string, value: string, names: readonly Name[]): Name {
  if (names.includes(value as Name)) return value as Name;
  throw new Error(`--${option} is "${value}": use one of ${names.join(', ')}`);
}

function oneOrAll<Name extends string>(option: string, value: string, table: Record<Name, unknown>): Name[] {
  const names = Object.keys(table) as Name[];
  return value === 'all' ? names : [oneOf(option, value, names)];
}

function count(option: string, value: string): number {
  const least = option === 'seed' || option === 'watchers' ? 0 : 1;
  if (/^\d{1,15}$/.test(value) && Number(value) >= least) return Number(value);
  throw new Error(`--${option} is "${value}": use a whole number of at least ${least}`);
}

/** Only the options that are given. */
function counts(values: Readonly<Record<string, string | undefined>>): Record<string, number> {
  return Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, count(name, value)]],
    ),
  );
}
