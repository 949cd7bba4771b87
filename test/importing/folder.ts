// A folder with files for one test, and what a manifest made from it holds.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { variablesOfFile } from '../../src/cli/project/import/variables.ts';
import type { ManifestService } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';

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

/** The services of a manifest whose sources were packed. */
export function servicesIn(text: string): Readonly<Record<string, ManifestService['spec']>> {
  const [manifest] = parseManifests(text, 'yaml', {
    readSource: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 1 }),
    readEnvFile: variablesOfFile,
  });
  return Object.fromEntries((manifest?.services ?? []).map(({ name, spec }) => [name, spec]));
}
