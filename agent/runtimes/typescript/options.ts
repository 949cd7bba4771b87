// Node's options for a TypeScript entry. Recent versions strip types themselves.

import { pathToFileURL } from 'node:url';
import { compareVersions } from '../../../src/model/services/runtime-versions.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';

const isFrom = (version: string, first: string): boolean => compareVersions(version, first) >= 0;

const removesTypes = (version: string): boolean =>
  isFrom(version, '23.6.0') || (isFrom(version, '22.18.0') && !isFrom(version, '23.0.0'));

const loader = pathToFileURL(helperPath('typescriptLoader'));

export const isTypeScript = (entry: string): boolean => /\.[cm]?ts$/.test(entry);

export const typeScriptOptions = (version: string): readonly string[] =>
  removesTypes(version) ? [] : ['--import', loader.href];
