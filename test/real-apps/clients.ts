// Clients of the apps, outside the cluster: programs of the host in the machines' network, and programs of the images on the user's computer.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { computer } from '../machines/fleet.ts';
import { control } from '../machines/machine.ts';
import { quoted } from './app.ts';
import type { Image } from './images/image.ts';
import { registryAddress } from './images/registry.ts';

/** Returns the body, whatever the status. */
export const curl = (...args: readonly string[]): Promise<string> =>
  control('lan', 'curl', '-sS', '--noproxy', '*', '--connect-timeout', '3', '--max-time', '120', ...args);

/** Throws with the body if the status is 400 or more. */
export const request = (...args: readonly string[]): Promise<string> => curl('--fail-with-body', ...args);

export const requestJson = async <T>(...args: readonly string[]): Promise<T> =>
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
