// What `docker-compose config` makes of a file. It needs no engine. Results are cached by the state of the file's directory.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

export type Json = string | number | boolean | null | readonly Json[] | JsonMap;
export interface JsonMap {
  readonly [key: string]: Json | undefined;
}

type Verdict =
  | { readonly kind: 'accepted'; readonly project: JsonMap }
  | { readonly kind: 'refused'; readonly why: string };

/** The whole environment of the oracle and of the import. */
export const environment = { HOME: '/home/user', FROM_SHELL: 'shell' };

const cache = '.orion/compose-oracle';

/** A file with one of Compose's own names is read as `docker compose up` in its directory reads it. */
export function askOracle(program: string, file: string): Verdict {
  const directory = dirname(file);
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((one) =>
    join(directory, one),
  );
  const state = [program, ...paths.toSorted()].map((path) => [
    path,
    statSync(path, { throwIfNoEntry: false })?.ctimeMs,
  ]);
  const key = createHash('sha256').update(JSON.stringify([file, environment, state]));
  const cached = join(cache, key.digest('hex'));
  if (!existsSync(cached)) {
    const own = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
    const isDefault = own.find((name) => existsSync(join(directory, name))) === basename(file);
    const args = [...(isDefault ? [] : ['-f', file]), 'config', '--format', 'json'];
    const { error, status, stdout, stderr } = spawnSync(program, args, {
      cwd: directory,
      env: environment,
      encoding: 'utf8',
    });
    if (error !== undefined || status === null)
      throw new Error(`${program} did not finish`, { cause: error });
    // Its output is a Compose file again, in which each dollar sign is doubled.
    const verdict: Verdict =
      status === 0
        ? { kind: 'accepted', project: JSON.parse(stdout.replaceAll('$$', '$')) as JsonMap }
        : { kind: 'refused', why: stderr.trim().split('\n').at(-1) ?? '' };
    mkdirSync(cache, { recursive: true });
    writeFileSync(cached, JSON.stringify(verdict));
  }
  return JSON.parse(readFileSync(cached, 'utf8')) as Verdict;
}
