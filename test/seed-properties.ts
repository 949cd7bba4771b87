// Runs before each test file, so that property tests follow the seed of the run, too.

import fc from 'fast-check';
import { freshSeed } from './seed.ts';

fc.configureGlobal({ seed: freshSeed });
