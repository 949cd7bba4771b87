// Turns the form of a scheduled job into a manifest. The job has its own image, or runs in a copy of the container of a service.

import type { AppMembers } from '../../model/apps.ts';
import type { Raw } from '../../model/documents/raw.ts';
import { askedIn, documentOf, togetherFor } from '../../model/manifest/manifest.ts';
import { type Service, sharedWithJobs } from '../../model/objects.ts';
import { fieldError } from './fields.ts';

export interface NewJob {
  readonly name: string;
  /** The service to copy, or an image. */
  readonly base: Service | string;
  /** It replaces the entrypoint, which might start a second server on the same data. Empty: that of the image. */
  readonly command: readonly string[];
  readonly schedule: string;
  readonly timeZone: string;
  readonly env: Readonly<Record<string, string>>;
}

/** A built image changes with each commit, and a copy would stay behind. */
export const canBeCopied = ({ spec }: Service): boolean =>
  spec.image !== undefined && spec.dockerfile === undefined;

/** Semicolons separate several expressions. */
export const schedulesIn = (text: string): readonly string[] | undefined =>
  text.match(/[^;\s][^;]*/g)?.map((one) => one.trim());

/** Without `app`, the job is an app of its own. Throws INVALID. */
export function jobManifest(
  { name, base, command, schedule, timeZone, env }: NewJob,
  app: AppMembers | undefined,
): object {
  if (app?.services.some(({ metadata }) => metadata.name === name))
    throw fieldError('Name', 'a service of this app has that name');
  if (typeof base !== 'string' && command.length === 0) throw fieldError('Command', 'it is required');
  const job = {
    name,
    ...(typeof base === 'string' ? { image: base.trim() } : copyOf(base)),
    command: command.length === 0 ? undefined : command,
    schedule: schedulesIn(schedule),
    timeZone: timeZone.trim() || undefined,
    env,
  };
  const members = typeof base === 'string' ? (app?.services ?? []) : [base];
  return {
    ...documentOf({ owner: app?.name ?? name, services: [] }),
    spec: { ...togetherFor(members), jobs: [job] },
  };
}

/** Without what only one container can have: names and addresses on networks, and the labels that proxies read. */
function copyOf({ spec }: Service): Raw {
  const {
    aliases: _aliases,
    hostname: _hostname,
    lan: _lan,
    labels: _labels,
    retry: _retry,
    ...container
  } = spec.container ?? {};
  // A job gets no volumes for its image, so it names those of the service.
  const volumes = (spec.volumes ?? []).map(({ fromImage: _fromImage, ...mount }) => mount);
  const fields = Object.entries(askedIn({ ...spec, container, volumes }));
  const leftOut = new Set(['args', 'dependsOn', 'placement', 'resources']);
  return {
    ...Object.fromEntries(fields.filter(([key]) => Object.hasOwn(sharedWithJobs, key) && !leftOut.has(key))),
    placement: { labels: spec.placement.labels },
  };
}
