// Generated lives on real agents. They are not shrunk, since each takes minutes: the simulator or `LIFE_STORY` repeats a story.

import { expect, test } from 'vitest';
import { findProgram, noContainers } from '../../agent/containers/engine.ts';
import { hasRegistry } from '../../apps/real-registry.ts';
import { canHost } from '../../hosts/hosts.ts';
import { freshSeed } from '../../seed.ts';
import { type LifeOptions, liveSeed, liveStory } from '../generator.ts';
import { parseStory, storyText } from '../story.ts';
import { realHomelab } from './homelab.ts';

const { LIVES: lives = '1', LIFE_STORY: story } = process.env;
const canRun = canHost && hasRegistry && noContainers() === undefined && ['nft', 'restic'].every(findProgram);
const seeds = Array.from({ length: story === undefined ? Number(lives) : 1 }, (_, at) => freshSeed + at);
const options: LifeOptions = { driver: realHomelab, print: (line) => process.stdout.write(`${line}\n`) };

test.skipIf(!canRun).for(seeds)(
  'the life of seed %i breaks no rule',
  { timeout: 1_800_000 },
  async (seed) => {
    const result = await (story === undefined
      ? liveSeed(seed, options)
      : liveStory(parseStory(story), options));
    expect(result.failure, `LIFE_STORY='${storyText(result.story)}'`).toBeUndefined();
  },
);
