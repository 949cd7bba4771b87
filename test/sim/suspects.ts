// Everything that the mutation gate puts back: known bugs as patches of the sources, and parts that lie; for the simulation of
// cores and for that of whole peers.

import { lifeMutations } from './life/mutations.ts';
import { mutants } from './mutants.ts';
import {
  hunt,
  type Outcome,
  rate,
  seedsMax,
  simulate,
  simulateApps,
  simulateLife,
  simulateMirrors,
  simulateVolumes,
  simulateWhole,
  type Verdict,
} from './mutation-gate.ts';
import { mutations } from './mutations/all.ts';
import { runSeed, type SimResult } from './run.ts';
import { appMutations } from './whole/apps/mutations.ts';
import { mirrorMutations } from './whole/mirrors/mutations.ts';
import { wholeMutants } from './whole/mutants.ts';
import { wholeMutations } from './whole/mutations/all.ts';
import { runWhole } from './whole/run.ts';
import { leaseMutations, volumeMutations } from './whole/volumes/mutations.ts';

export interface Suspect {
  readonly name: string;
  /** Where the bug was found, or which rule it breaks. */
  readonly source: string;
  readonly hunt: (options: HuntOptions) => Promise<Found>;
}

interface HuntOptions {
  /** Also counts how many of the first seeds fail. */
  readonly counts: boolean;
  /** The seed to try first. */
  readonly likely: number | undefined;
}

interface Found {
  readonly verdict: Verdict;
  /** How many of the first seeds fail, if that was counted. */
  readonly failed: number | undefined;
}

async function huntCore(run: (seed: number) => SimResult, { counts, likely }: HuntOptions): Promise<Found> {
  const verdict = await hunt(run, seedsMax, likely);
  return { verdict, failed: counts && verdict.kind === 'found' ? rate(run) : undefined };
}

/** Runs of whole peers take too long to count many of them. */
const huntWhole = async (
  run: (seed: number) => Promise<Outcome>,
  { likely }: HuntOptions,
): Promise<Found> => ({
  verdict: await hunt(run, seedsMax, likely),
  failed: undefined,
});

const lying = 'a part that lies';

export const suspects: readonly Suspect[] = [
  ...mutations.map((mutation) => ({
    name: mutation.name,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntCore(await simulate(mutation), options),
  })),
  ...mutants.map(({ name, parts }) => ({
    name,
    source: lying,
    hunt: (options: HuntOptions) => huntCore((seed) => runSeed(seed, { parts }), options),
  })),
  ...wholeMutations.map((mutation) => ({
    name: `whole: ${mutation.name}`,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntWhole(await simulateWhole(mutation), options),
  })),
  ...wholeMutants.map(({ name, parts }) => ({
    name: `whole: ${name}`,
    source: lying,
    hunt: (options: HuntOptions) => huntWhole((seed) => runWhole(seed, { parts }), options),
  })),
  ...appMutations.map((mutation) => ({
    name: `whole: apps: ${mutation.name}`,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntWhole(await simulateApps(mutation), options),
  })),
  ...volumeMutations.map((mutation) => ({
    name: `whole: volumes: ${mutation.name}`,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntWhole(await simulateVolumes(mutation), options),
  })),
  ...leaseMutations.map((mutation) => ({
    name: `whole: leases: ${mutation.name}`,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntWhole(await simulateVolumes(mutation, 'runLeases'), options),
  })),
  ...mirrorMutations.map((mutation) => ({
    name: `whole: mirrors: ${mutation.name}`,
    source: mutation.source,
    hunt: async (options: HuntOptions) => huntWhole(await simulateMirrors(mutation), options),
  })),
  ...lifeMutations.map((mutation) => ({
    name: `life: ${mutation.name}`,
    source: mutation.source,
    hunt: async () => ({ verdict: await hunt(() => simulateLife(mutation), 1), failed: undefined }),
  })),
];
