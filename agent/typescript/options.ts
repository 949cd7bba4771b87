// How Node is started for an entry in TypeScript: recent versions remove its types themselves.

import { extname } from 'node:path';
import { compareVersions } from '../../src/protocol/runtime-versions.ts';

const isFrom = (version: string, first: string): boolean => compareVersions(version, first) >= 0;

const removesTypes = (version: string): boolean =>
  isFrom(version, '23.6.0') || (isFrom(version, '22.18.0') && !isFrom(version, '23.0.0'));

/** The loader is the built one, also for an agent that runs from its source: every version of Node has to read it. */
const loader = new URL(
  extname(import.meta.url) === '.ts' ? '../../dist/agent/typescript/loader.js' : './loader.js',
  import.meta.url,
);

export const isTypeScript = (entry: string): boolean => /\.[cm]?ts$/.test(entry);

export const typeScriptOptions = (version: string): readonly string[] =>
  removesTypes(version) ? [] : ['--import', loader.href];
