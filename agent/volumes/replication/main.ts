// The copier's entry point. Like src/main.ts, it runs program.ts from the bundle if there is one.

import { existsSync } from 'node:fs';

const bundle = new URL('../../../bundle/copier.js', import.meta.url);
await (existsSync(bundle) ? import(bundle.href) : import('./program.ts'));
