// Gives an app under orion the image of one of its override files.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { Machine, Outcome } from '../machines/machine.ts';
import type { RealApp } from './app.ts';
import { sourceDirectory } from './images/image.ts';

/** Runs `orion update` for the service and the tag that `file` names. */
export function updateTo(machine: Machine, { name }: RealApp, file: string): Promise<Outcome> {
  const { services } = parse(readFileSync(join(sourceDirectory, name, file), 'utf8'), {
    logLevel: 'error',
  }) as {
    services: Record<string, { image: string }>;
  };
  const [service, { image }] = Object.entries(services)[0] ?? assert.fail(`${file} has no service`);
  return machine.attempt(`orion update ${name}-${service} --to ${image.split(':').at(-1)} --yes -o json`);
}

/** The digests of the images that the app's containers run on these machines. */
export async function runningImages(machines: readonly Machine[], { name }: RealApp): Promise<string[]> {
  const script = `docker ps -q --filter name=${name}- | xargs -r docker inspect -f '{{.Image}}'`;
  const outputs = await Promise.all(machines.map((machine) => machine.root(script)));
  return outputs.flatMap((output) => output.match(/sha256:\w+/g) ?? []).toSorted();
}
