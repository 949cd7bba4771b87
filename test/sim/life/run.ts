// One simulated life, for the mutation gate.

import { type LifeResult, liveStory } from '../../life/generator.ts';
import { parseStory } from '../../life/story.ts';
import { simulatedHomelab } from './homelab.ts';

export const runLife = (story: string): Promise<LifeResult> =>
  liveStory(parseStory(story), { driver: simulatedHomelab });
