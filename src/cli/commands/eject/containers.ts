// Reads what the containers of an app have: their images, variables and files.
//
// No route of the API returns a secret. They are read from the running containers, so `eject` cannot give out any other.

import { posix } from 'node:path';
import { text } from 'node:stream/consumers';
import type { OrionClient } from '../../../client/index.ts';
import type { KeptProject } from '../../../importing/kept-project.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { isCompleted, isLive } from '../../../model/services/replica.ts';

export interface Container {
  readonly service: Service;
  readonly replica: Assignment;
}

type Parts = NonNullable<Assignment['spec']['workload']['usedSecrets']>['env'][string];

export const isRunning = ({ replica }: Container): boolean => replica.status.state === 'running';

/** Throws CONFLICT for a service that neither runs its current revision, nor has completed it. */
export function containerOf(service: Service, replicas: readonly Assignment[]): Container {
  const { metadata, spec, status } = service;
  const { name, uid } = metadata;
  if (spec.runtime !== 'container' || spec.app === undefined)
    throw new OrionError(
      'CONFLICT',
      `${name} is not a container of a Compose app, or of one with \`together\`.`,
    );
  if (status.bindings?.some(({ imageVolumes }) => imageVolumes.length > 0) === true)
    throw new OrionError(
      'CONFLICT',
      `${name} has data in a volume of the engine, which would stay behind: start its file with --protect first.`,
    );
  const hasOptions = spec.mounts?.some((one) => (one.relabel ?? one.propagation) !== undefined) === true;
  if (hasOptions || spec.container?.shares !== undefined)
    throw new OrionError(
      'CONFLICT',
      `${name} has a share, or a mount with a label or propagation, which eject cannot write.`,
    );
  const replica = replicas
    .filter((one) => one.spec.serviceUid === uid && one.spec.revision === status.revision)
    .find((one) => isCompleted(one) || (isLive(one) && one.status.state === 'running'));
  if (replica !== undefined) return { service, replica };
  const hint = spec.stopped === true ? `orion start app/${spec.app}` : `see \`orion why ${name}\``;
  throw new OrionError(
    'CONFLICT',
    `${name} must run, because its files and secrets are read from it: ${hint}`,
  );
}

/** The image by its digest. Undefined if no registry is known to serve it. */
export function pinnedImageOf({ service: { spec, status }, replica }: Container): string | undefined {
  if (spec.image === undefined || status.pushedImage !== undefined) return undefined;
  const name = spec.image.replace(/@.*/, '');
  const repository = name.replace(/:[^:/]*$/, '').replace(/^docker\.io\/(?:library\/)?/, '');
  const digest = replica.status.image?.digests.find((one) => `/${one}`.includes(`/${repository}@`));
  return digest && name + digest.replace(/^[^@]*/, '');
}

/** The files that the cluster has sent to the container: what identifies the content of each, by its path there. */
export function filePathsOf({ replica }: Container): ReadonlyMap<string, string> {
  const { path, files = [], usedSecrets, mountedFiles = [] } = replica.spec.workload;
  return new Map([
    ...mountedFiles.map((one) => [one.target, one.files.digest] as const),
    ...files.map((one) => [posix.resolve(path, one.path), `setting/${one.setting}`] as const),
    ...(usedSecrets?.files ?? []).map(
      (one) => [posix.resolve(path, one.path), `secret/${one.secret}`] as const,
    ),
  ]);
}

interface Variables {
  /** By the names of the services. */
  readonly envs: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** By the names of the secrets. */
  readonly secrets: ReadonlyMap<string, string>;
}

/** A container that has ended, or has no `cat`, gets the secrets that others show. Throws CONFLICT if one remains unknown. */
export async function readVariables(
  client: OrionClient,
  containers: readonly Container[],
  equalSecrets: KeptProject['equalSecrets'],
): Promise<Variables> {
  const secrets = new Map<string, string>();
  const seen = new Map<Container, ReadonlyMap<string, string>>();
  for (const container of containers.filter((one) => isRunning(one) && templatesOf(one).length > 0)) {
    const env = await readEnvironment(client, container);
    seen.set(container, env);
    for (const [name, parts] of templatesOf(container)) {
      const found = secretIn(env.get(name), parts);
      if (found !== undefined) secrets.set(...found);
    }
  }
  for (const names of equalSecrets) {
    const value = names.map((name) => secrets.get(name)).find((one) => one !== undefined);
    for (const name of names) if (value !== undefined && !secrets.has(name)) secrets.set(name, value);
  }
  const envs = containers.map((container) => {
    const { service, workload } = container.replica.spec;
    const textOf = (part: Parts[number]): string => {
      const value = typeof part === 'string' ? part : secrets.get(part.secret);
      if (value !== undefined) return value;
      throw new OrionError(
        'CONFLICT',
        `The secret ${(part as { secret: string }).secret} cannot be read: ${service} has ended or has no \`cat\`, and no other container shows it.`,
      );
    };
    const filled = templatesOf(container).map(
      ([name, parts]) => [name, seen.get(container)?.get(name) ?? parts.map(textOf).join('')] as const,
    );
    return [service, { ...workload.env, ...Object.fromEntries(filled) }] as const;
  });
  return { envs: new Map(envs), secrets };
}

const templatesOf = ({ replica }: Container): readonly (readonly [string, Parts])[] =>
  Object.entries(replica.spec.workload.usedSecrets?.env ?? {});

/** The name and the value of the secret in a variable that has exactly one. */
function secretIn(value: string | undefined, parts: Parts): [string, string] | undefined {
  const [secret, ...others] = parts.filter((part) => typeof part !== 'string');
  if (value === undefined || secret === undefined || others.length > 0) return undefined;
  const at = parts.indexOf(secret);
  const lengthOf = (texts: Parts): number => texts.filter((part) => typeof part === 'string').join('').length;
  return [secret.secret, value.slice(lengthOf(parts.slice(0, at)), value.length - lengthOf(parts.slice(at)))];
}

/** Empty if the container cannot show it. */
async function readEnvironment(
  client: OrionClient,
  { replica }: Container,
): Promise<ReadonlyMap<string, string>> {
  const { service, index } = replica.spec;
  const tunnel = await client.exec(service, ['cat', '/proc/self/environ'], { replica: index });
  tunnel.input.end();
  tunnel.errorOutput.resume();
  const [output, status] = await Promise.all([text(tunnel.output), tunnel.ended]);
  const entries = status === 0 ? output.matchAll(/([^=\0]+)=([^\0]*)/g) : [];
  return new Map(Array.from(entries, ([, name = '', value = '']) => [name, value]));
}
