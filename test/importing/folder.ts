// A folder with files for one test, and what a manifest made from it holds.

import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Manifest, ManifestJob, ManifestService } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { parseEnvFile } from '../../src/project/env-file.ts';
import { textOf } from '../../src/project/project.ts';
import { readMounted } from '../compose/compare.ts';
import { projectRoot } from '../e2e/program.ts';

/** Absolute; it goes with the test. */
export function folderWith(files: Readonly<Record<string, string>>, name = 'shop'): string {
  const parent = mkdtempSync(join(tmpdir(), 'orion-import-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const directory = join(parent, name);
  mkdirSync(directory);
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  return directory;
}

/** A copy of a directory in `cases`; it goes with the test. */
export function copyOfCase(name: string): string {
  const directory = folderWith({}, name);
  cpSync(join(projectRoot, 'test/importing/cases', name), directory, { recursive: true });
  return directory;
}

/** Its sources count as packed. */
export const manifestIn = (text: string): Manifest | undefined =>
  parseManifests(text, 'yaml', {
    readSource: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 1 }),
    readMounted,
    readEnvFile: (file) => parseEnvFile(textOf(file), file),
  })[0];

const servicesIn = (text: string): Readonly<Record<string, ManifestService['spec']>> =>
  Object.fromEntries((manifestIn(text)?.services ?? []).map(({ name, spec }) => [name, spec]));

/** The services and the jobs. */
export const programsIn = (
  text: string,
): Readonly<Record<string, (ManifestService | ManifestJob)['spec']>> => ({
  ...servicesIn(text),
  ...Object.fromEntries((manifestIn(text)?.jobs ?? []).map(({ name, spec }) => [name, spec])),
});
