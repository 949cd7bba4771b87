#!/usr/bin/env node
// The `orion` binary. It runs programs.ts from the bundle (bundle-programs.ts), or as single modules where there is no bundle: in the
// sources, and in the copies that tests patch.

import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { loadBundle } from './platform/bundle/loader.ts';
import type * as programs from './programs.ts';

const bundle = fileURLToPath(new URL('../bundle/programs.cjs', import.meta.url));
const { main } = existsSync(bundle) ? (loadBundle(bundle) as typeof programs) : await import('./programs.ts');
await main(fileURLToPath(import.meta.url));
