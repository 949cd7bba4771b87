// A sample is one kind of data: a release writes it, and a later build must be able to use it.

import assert from 'node:assert/strict';
import type { OrionClient } from '../../../src/client/index.ts';
import { type Build, currentBuild } from '../build.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';

type Uses = Readonly<Record<string, (site: Site) => Promise<void>>>;

export interface Sample {
  /** The feature level that it needs. */
  readonly level: number;
  /** It cannot be written without a container engine. */
  readonly needsEngine?: true;
  /** Uses only the command line and the client of the release. Resolves once the data has settled. */
  write(site: Site, release: { readonly build: Build; readonly client: OrionClient }): Promise<void>;
  /** Must pass whichever builds the machines run. It changes nothing that `contentsOf` shows. */
  probe?(site: Site): Promise<void>;
  /** Tests by their titles. Each runs once, in this order, when all machines run this build. */
  readonly uses: Uses;
  /** Those that need a container engine, which a stored cluster does not have. */
  readonly usesOfEngine?: Uses;
  /** Those of data that expires, as it does in a stored cluster. */
  readonly freshUses?: Uses;
}

export const sh = (line: string): readonly string[] => ['/bin/sh', '-c', line];

/** The fields of a service that prints `files`, which may contain variables, and then waits. */
export const printing = (files: string): object => ({
  runtime: 'command',
  command: sh(`cat ${files}; exec sleep 86400`),
  rollout: { healthySeconds: 0 },
});

export const manifestOf = (name: string, spec: object): string =>
  JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });

/** Applies NAME/orion.json. It does not wait: without an engine, the rollout of a container fails at its deadline. */
export async function apply(site: Site, build: Build, name: string, spec: object): Promise<void> {
  site.write(`${name}/orion.json`, manifestOf(name, spec));
  await site.orion(build, 'apply', '-f', `${name}/orion.json`, '--no-wait');
}

/** A start tries a failed service again, and all containers fail in a cluster without an engine. So only there, repeats do not count. */
async function specsOfRevisions({ client, engine }: Site, service: string): Promise<readonly unknown[]> {
  const { items } = await client.revisions(service);
  return items.filter(({ repeats }) => engine !== undefined || repeats === undefined).map(({ spec }) => spec);
}

/** Starts APP/compose.yaml again, with this build. */
export async function assertStartChangesNothing(site: Site, app: string): Promise<void> {
  const read = async (): Promise<unknown> => {
    const { services, volumes } = (await site.client.app(app)).status;
    return Promise.all([
      ...services.map((name) => specsOfRevisions(site, name)),
      ...volumes.map(async (name) => (await site.client.get('volumes', name)).spec),
    ]);
  };
  const before = await read();
  const output = await site.orion(currentBuild, 'start', `${app}/compose.yaml`, '--no-wait');
  assert.match(output, new RegExp(`service/${app}-\\S+ unchanged`));
  assert.deepEqual(await read(), before);
}

export async function untilLogged({ client }: Site, service: string, text: string, count = 1): Promise<void> {
  await eventually(`${service} has logged "${text}"`, async () => {
    const lines: string[] = [];
    for await (const { line } of client.logs(service, { tail: 100 })) lines.push(line);
    if (lines.filter((line) => line === text).length >= count) return true;
    throw new Error(JSON.stringify(lines));
  });
}

/** Resolves with the output of a run that has succeeded. */
export async function runJob(site: Site, job: string, build = currentBuild): Promise<string> {
  const { name } = (await site.client.runJob(job)).metadata;
  await eventually(`${name} has succeeded`, async () => {
    const { status } = await site.client.get('runs', name);
    if (status.state === 'succeeded') return true;
    throw new Error(JSON.stringify(status));
  });
  return site.orion(build, 'logs', `run/${name}`);
}
