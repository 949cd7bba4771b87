// Draws a life from a seed, as commands of fast-check, and shrinks one that breaks a rule.

import fc from 'fast-check';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import { type Action, actions, weightOfAll } from './actions.ts';
import { storages } from './app.ts';
import type { Driver } from './homelab.ts';
import { isPossible, live, takeStep } from './life.ts';
import { type Step, stepText, type Story, storyText, type Words } from './story.ts';
import { Broken, type Setup, type User } from './user.ts';

export interface LifeOptions {
  readonly driver: Driver;
  /** Those that are impossible when their turn comes are left out. */
  readonly stepsMax?: number;
  readonly shrinks?: boolean;
  /** The machines cannot mount NFS, so only a manifest can have a share. */
  readonly lacksNfs?: boolean;
  readonly print?: (line: string) => void;
}

export interface LifeResult {
  readonly failure: string | undefined;
  /** The steps that were taken. `--story` repeats them. */
  readonly story: Story;
}

type Entry = readonly [name: string, action: Action];

const setups: fc.Arbitrary<Setup> = fc.record({
  machines: fc.constantFrom(1, 2, 3, 3),
  tags: fc.constantFrom('numbered', 'latest'),
  format: fc.constantFrom('compose', 'compose', 'manifest'),
  storage: fc.constantFrom('volume', ...storages),
  hasDatabase: fc.boolean(),
  hasBackups: fc.boolean(),
});

const wordsOf = (entries: readonly Entry[]): fc.Arbitrary<Words> =>
  fc.oneof(
    ...entries.map(([name, { weight, choices = [] }]) => ({
      weight,
      arbitrary: fc.tuple(fc.constant(name), ...choices.map((values) => fc.constantFrom(...values))),
    })),
  );

function entriesOf(seed: number): readonly Entry[] {
  const prng = new Prng(seed);
  return Object.entries(actions).filter(([, { weight }]) => prng.chance(weight / weightOfAll));
}

function stepsOf(entries: readonly Entry[], others = entries): fc.Arbitrary<Step> {
  const interruptions = others.filter(([, { interrupts }]) => interrupts);
  if (interruptions.length === 0) return fc.record({ words: wordsOf(entries) });
  const meanwhile = fc.record({
    afterSeconds: fc.constantFrom(0, 1, 2, 4, 8, 14),
    words: wordsOf(interruptions),
  });
  return fc
    .record({ words: wordsOf(entries), meanwhile: fc.option(meanwhile, { freq: 2, nil: undefined }) })
    .map((step) => (actions[step.words[0] ?? '']?.lasts ? step : { words: step.words }));
}

const commandOf = (step: Step): fc.AsyncCommand<User, Step[]> => ({
  check: (user) => isPossible(user as User, step.words),
  run: (user, taken) => (taken.push(step), takeStep(user, step)),
  toString: () => stepText(step),
});

const failureOf = (error: unknown): string =>
  error instanceof Broken ? error.message : ((error as Error).stack ?? messageOf(error));

/** A shrunk life breaks the same rule as the drawn one. */
export async function liveSeed(seed: number, options: LifeOptions): Promise<LifeResult> {
  const { driver, stepsMax = 40, shrinks = false, print = () => {} } = options;
  const commands = fc.commands([stepsOf(entriesOf(seed)).map(commandOf)], {
    maxCommands: stepsMax,
    size: 'max',
  });
  const possible = setups.map((setup): Setup =>
    options.lacksNfs === true && setup.storage === 'share' ? { ...setup, format: 'manifest' } : setup,
  );
  let result: LifeResult | undefined;
  let brokenRule: string | undefined;
  const holds = fc.asyncProperty(possible, commands, async (setup, drawn) => {
    const story = { setup, steps: [] as Step[] };
    result ??= { failure: undefined, story };
    try {
      await live(driver, setup, print, (user) =>
        fc.asyncModelRun(() => ({ model: user, real: story.steps }), drawn),
      );
      return true;
    } catch (error) {
      const rule = error instanceof Broken ? error.rule : 'none';
      if (rule !== (brokenRule ??= rule)) return true;
      result = { failure: failureOf(error), story };
      return false;
    }
  });
  await fc.check(holds, { seed, numRuns: 1, unbiased: true, endOnFailure: !shrinks });
  if (result === undefined) throw new Error(`the seed ${seed} has drawn no life`);
  return result;
}

export function liveStory(story: Story, options: LifeOptions): Promise<LifeResult> {
  options.print?.(storyText(story));
  return liveSteps(story.setup, story.steps, options);
}

/** One life on three machines, which goes on for `minutes`. It takes shuffled rounds of all actions, so that none is left out. */
export function liveLong(seed: number, minutes: number, options: LifeOptions): Promise<LifeResult> {
  const prng = new Prng(seed);
  const draw = <T>(arbitrary: fc.Arbitrary<T>): T => {
    const parameters = { seed: prng.int({ from: 0, to: 2 ** 31 }), numRuns: 1, unbiased: true };
    return present(fc.sample(arbitrary, parameters)[0], 'there is a sample');
  };
  const entries = Object.entries(actions);
  const round = entries.flatMap((entry) =>
    Array.from({ length: Math.ceil(entry[1].weight / 3) }, () => entry),
  );
  function* steps(): Generator<Step> {
    const endMs = performance.now() + minutes * 60_000;
    for (;;) {
      for (const entry of draw(fc.shuffledSubarray(round, { minLength: round.length }))) {
        if (performance.now() >= endMs) return;
        yield draw(stepsOf([entry], entries));
      }
    }
  }
  const setup = {
    ...draw(setups),
    machines: 3,
    format: 'compose',
    storage: 'volume',
    hasBackups: true,
  } as const;
  options.print?.(storyText({ setup, steps: [] }));
  return liveSteps(setup, steps(), options);
}

async function liveSteps(
  setup: Setup,
  steps: Iterable<Step>,
  { driver, print = () => {} }: LifeOptions,
): Promise<LifeResult> {
  const story = { setup, steps: [] as Step[] };
  try {
    await live(driver, setup, print, async (user) => {
      for (const step of steps) {
        if (!isPossible(user, step.words)) continue;
        story.steps.push(step);
        await takeStep(user, step);
      }
    });
    return { failure: undefined, story };
  } catch (error) {
    return { failure: failureOf(error), story };
  }
}
