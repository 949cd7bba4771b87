// One simulated life, for the mutation gate.

import { type LifeResult, liveSeed } from '../../life/generator.ts';
import { simulatedHomelab } from './homelab.ts';

export const runLife = (seed: number): Promise<LifeResult> => liveSeed(seed, { driver: simulatedHomelab });
