// The mutation gate: known bugs put back one at a time, each of which the simulator must find. A simulator that misses one
// is not good enough, and says nothing when it is clean.

import type { LifeMutation } from './life/mutations.ts';
import { applyEdits, type Mutation } from './mutations/mutation.ts';
import { rebuild } from './rebuilt.ts';
import type { SimResult } from './run.ts';
import type { WholeResult } from './whole/run.ts';

/** Within how many seeds a bug must be found. The rarest show in about one of 500, and any change of the core reshuffles them. */
export const seedsMax = 3_000;

export type Verdict =
  | { readonly kind: 'found'; readonly seeds: number; readonly failure: string }
  | { readonly kind: 'missed' };

export interface Outcome {
  readonly failure: string | undefined;
}

/** Of so many seeds the record says how many find a bug: whether it is found by a hair. */
export const seedsOfRate = 100;

/** Runs seed after seed until one fails. `likely` is tried first. */
export async function hunt(
  run: (seed: number) => Outcome | Promise<Outcome>,
  seeds: number,
  likely = 1,
): Promise<Verdict> {
  for (const seed of new Set([likely, ...Array.from({ length: seeds }, (_, at) => at + 1)])) {
    const { failure } = await run(seed);
    if (failure === undefined) continue;
    // A patch is not type-checked. If it uses a name that was renamed, it crashes instead of showing its bug.
    const stale = /ReferenceError: .*|TypeError: .* is not a function/.exec(failure);
    if (stale !== null) throw new Error(`the patch is out of date: ${stale[0]}`);
    return { kind: 'found', seeds: seed, failure };
  }
  return { kind: 'missed' };
}

/** How many of the seeds from 1 to {@link seedsOfRate} fail. */
export function rate(run: (seed: number) => SimResult): number {
  let failed = 0;
  for (let seed = 1; seed <= seedsOfRate; seed += 1) if (run(seed).failure !== undefined) failed += 1;
  return failed;
}

/** The simulator over a core that has the bug. Throws when the patch does not fit the sources. */
export async function simulate(mutation: Mutation): Promise<(seed: number) => SimResult> {
  const built = await rebuildWith(mutation, 'test/sim/run.ts');
  const { runSeed } = built as { readonly runSeed: (seed: number) => SimResult };
  return (seed) => runSeed(seed);
}

/** The simulator over whole peers that have the bug. Throws when the patch does not fit the sources. */
export async function simulateWhole(mutation: Mutation): Promise<(seed: number) => Promise<WholeResult>> {
  const built = await rebuildWith(mutation, 'test/sim/whole/run.ts');
  const { runWhole } = built as { readonly runWhole: (seed: number) => Promise<WholeResult> };
  return (seed) => runWhole(seed);
}

/** The same for the simulator of volumes. */
export async function simulateVolumes(
  mutation: Mutation,
  story: 'runVolumes' | 'runLeases' = 'runVolumes',
): Promise<(seed: number) => Promise<Outcome>> {
  const built = await rebuildWith(mutation, 'test/sim/whole/volumes/run.ts');
  const stories = built as Record<typeof story, (seed: number) => Promise<Outcome>>;
  return (seed) => stories[story](seed);
}

/** The same for synchronous volumes. */
export async function simulateMirrors(mutation: Mutation): Promise<(seed: number) => Promise<Outcome>> {
  const built = await rebuildWith(mutation, 'test/sim/whole/mirrors/run.ts');
  const { runMirrors } = built as { readonly runMirrors: (seed: number) => Promise<Outcome> };
  return (seed) => runMirrors(seed);
}

/** The same for the runs with apps. */
export async function simulateApps(mutation: Mutation): Promise<(seed: number) => Promise<Outcome>> {
  const built = await rebuildWith(mutation, 'test/sim/whole/apps/run.ts');
  const { runApps } = built as { readonly runApps: (seed: number) => Promise<Outcome> };
  return (seed) => runApps(seed);
}

/** Lives the story of the bug with it. Throws if the story also fails without it. */
export async function simulateLife(mutation: LifeMutation): Promise<Outcome> {
  const { failure } = await (await import('./life/run.ts')).runLife(mutation.story);
  if (failure !== undefined) throw new Error(`its story fails without the bug: ${failure}`);
  const built = await rebuildWith(mutation, 'test/sim/life/run.ts');
  return (built as { readonly runLife: (story: string) => Promise<Outcome> }).runLife(mutation.story);
}

async function rebuildWith(mutation: Mutation, entry: string): Promise<unknown> {
  const { name, alongWith } = mutation;
  const patches = [mutation, ...(alongWith === undefined ? [] : [{ ...mutation, ...alongWith }])];
  const unpatched = new Set(patches.map(({ file }) => file));
  const rebuilt = await rebuild(entry, (path, source) => {
    const patch = patches.find(({ file }) => file === path);
    unpatched.delete(path);
    return patch === undefined ? source : applyEdits(source, patch);
  });
  if (unpatched.size > 0)
    throw new Error(`"${name}" patches ${[...unpatched].join()}, which is not simulated`);
  return rebuilt;
}
