// What the tests of release files share.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { makeRelease } from '../../src/tooling/release/release.ts';
import { withAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';

export const examples = join(projectRoot, 'examples/deploy');

/** A program that `.ci/install` installs from conda-forge. */
export const condaProgram = (directory: string, name: string): string =>
  join(process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes'), directory, 'bin', name);

/** `makeRelease`, with the CAs that npm may need for its registry. */
export const release: typeof makeRelease = (options) => {
  vi.stubEnv('NODE_EXTRA_CA_CERTS', withAuthorities.NODE_EXTRA_CA_CERTS);
  return makeRelease(options).finally(() => vi.unstubAllEnvs());
};

/** The output of a command. Rejects with its error output if it fails. */
export async function run(...[program = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { maxBuffer: 16 * 1024 ** 2 })).stdout.trim();
}

/** Runs a daemon until the test ends, or the returned function is called. */
export function start(...[program = '', ...args]: readonly string[]): () => Promise<void> {
  const child = spawn(program, args, { stdio: 'ignore' });
  const exit = once(child, 'exit');
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exit;
  };
  onTestFinished(kill);
  return kill;
}

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

export const manifests = parseAllDocuments(readFileSync(join(examples, 'kubernetes.yaml'), 'utf8')).map(
  (document) => document.toJS() as Manifest,
);
