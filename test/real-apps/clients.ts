// Clients of the apps, outside the cluster: programs of the host in the machines' network, and programs of the images on the user's computer.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { computer } from '../machines/fleet.ts';
import { control, quoted } from '../machines/machine.ts';
import type { Site } from './app.ts';
import type { Image } from './images/image.ts';
import { registryAddress } from './images/registry.ts';

/** A URL, and the entry for curl's `--resolve` that leads a proxy's names to it. */
export interface Location {
  readonly url: string;
  readonly resolve: string;
}

/** `port`: the published one. `login`: `USER:PASSWORD`. */
export const locate = ({ address, host }: Site, port: number, path: string, login?: string): Location => ({
  url: `http://${login === undefined ? '' : `${login}@`}${host ?? `${address}:${port}`}${path}`,
  resolve: `*:80:${address}`,
});

type Argument = string | Location;

/** Returns the body, whatever the status. */
export function curl(...args: readonly Argument[]): Promise<string> {
  const words = args.flatMap((one) => (typeof one === 'string' ? one : ['--resolve', one.resolve, one.url]));
  return control(
    'lan',
    'curl',
    '-sS',
    '--noproxy',
    '*',
    '--connect-timeout',
    '3',
    '--max-time',
    '120',
    ...words,
  );
}

/** Throws with the body if the status is 400 or more. */
export const request = (...args: readonly Argument[]): Promise<string> => curl('--fail-with-body', ...args);

export const requestJson = async <T>(...args: readonly Argument[]): Promise<T> =>
  JSON.parse(await request(...args)) as T;

/** The options of curl that send `value`. */
export const json = (value: object): readonly string[] => ['--json', JSON.stringify(value)];

export const runClient = ({ name }: Image, ...argv: readonly string[]): Promise<string> =>
  computer.root(`docker run --rm --network host ${registryAddress}/${name} ${argv.map(quoted).join(' ')}`);

export async function inTemporaryDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-client-'));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
