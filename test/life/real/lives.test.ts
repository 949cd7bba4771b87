// Generated lives on real agents. They are not shrunk, since each takes minutes: the simulator or `LIFE_STORY` repeats a story.
// With `LIFE_MINUTES`, one long life takes the place of the others, and orion's use of resources must level off in it.

import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findProgram, noContainers } from '../../agent/containers/engine.ts';
import { hasRegistry } from '../../apps/real-registry.ts';
import { canHost } from '../../hosts/hosts.ts';
import { freshSeed } from '../../seed.ts';
import { type LifeOptions, type LifeResult, liveLong, liveSeed, liveStory } from '../generator.ts';
import { parseStory, storyText } from '../story.ts';
import { composeProgram, realHomelab } from './homelab.ts';
import { stillGrows, tableOf } from './levels.ts';
import { Resources } from './resources.ts';

const { LIVES: lives = '1', LIFE_STORY: story, LIFE_MINUTES: minutes } = process.env;
const canRun =
  canHost &&
  hasRegistry &&
  existsSync(composeProgram) &&
  noContainers() === undefined &&
  ['nft', 'restic'].every(findProgram);
const timeout = 1_800_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const options: LifeOptions = { driver: realHomelab(), lacksNfs: true, print };

/** It has what a long life cannot, and what few seeds draw. */
const disasters =
  '2 numbered backups: update migrates trial; eject-adopt moves; pull-plug own; status; takeover; plug-in; lose-all backed-up';

function expectNoFailure(result: LifeResult): void {
  expect(result.failure, `LIFE_STORY='${storyText(result.story)}'`).toBeUndefined();
}

// Each table is empty if its tests are not asked for, since the runner accepts no skip for that.
const isLong = minutes !== undefined;
const seeds = Array.from(
  { length: isLong || story !== undefined ? 0 : Number(lives) },
  (_, at) => freshSeed + at,
);

test.skipIf(!canRun).for(isLong ? [] : [story ?? disasters])(
  'a story breaks no rule',
  { timeout },
  async (text) => {
    expectNoFailure(await liveStory(parseStory(text), options));
  },
);

test.skipIf(!canRun).for(seeds)('the life of seed %i breaks no rule', { timeout }, async (seed) => {
  expectNoFailure(await liveSeed(seed, options));
});

test.skipIf(!canRun).for(isLong ? [Number(minutes)] : [])(
  'a life of %i minutes breaks no rule, and its use of resources levels off',
  { timeout: Number(minutes ?? 0) * 60_000 + timeout },
  async (length) => {
    const resources = new Resources(print);
    const result = await liveLong(freshSeed, length, { driver: realHomelab(resources), print });
    const { spared, daemons, figures } = resources;
    const taken = result.story.steps.map(({ words }) => words[0] ?? '');
    print(`${taken.length} steps of ${[...new Set(taken)].sort().join(', ')}`);
    print(`Processes and mounts are those of ${spared}, whose peer and agent no fault has struck.`);
    print(tableOf(figures));
    expectNoFailure(result);
    expect(daemons.size, `the peer and the agent of ${spared} have run throughout`).toBe(2);
    expect(figures.filter(stillGrows).map(({ name }) => name)).toEqual([]);
  },
);
