// The responses of a real cluster's API at one moment. record.ts makes the files.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OrionObject } from '../../../src/model/objects.ts';
import type { LossResponse } from '../../../src/protocol/api/api.ts';
import type { AppView } from '../../../src/protocol/api/apps.ts';
import type { LeaderStats } from '../../../src/protocol/api/watch.ts';
import { projectRoot } from '../../e2e/program.ts';

export interface Recording {
  readonly stats: LeaderStats;
  readonly objects: readonly OrionObject[];
  readonly apps: readonly AppView[];
  /** By node, for those that are up. */
  readonly losses: Readonly<Record<string, LossResponse>>;
}

export const fileOf = (name: string): string =>
  join(projectRoot, 'test/web/recorded/clusters', `${name}.json`);

export const readRecording = (name: string): Recording =>
  JSON.parse(readFileSync(fileOf(name), 'utf8')) as Recording;
