// Stops, starts, restarts and undoes apps, and describes the results.

import { existsSync } from 'node:fs';
import type { OrionClient } from '../../../client/index.ts';
import type { UndoOptions } from '../../../client/options.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { type AppMember, type AppMembers, serviceNameOfMember } from '../../../model/apps.ts';
import type { Job, Service } from '../../../model/objects.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { appNameIn, appNear, findApp, findTargets, readApp, readMembers } from '../../apps.ts';
import { objectName } from '../../kinds.ts';
import { survivalOf } from './survival.ts';

export interface AppOutcome {
  /** As they are afterwards. The command follows their rollouts. */
  readonly services: readonly Service[];
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
  /** Reads the lines that end the output, once the rollouts are done. */
  readonly closing?: () => Promise<readonly string[]>;
}

const nameOf = ({ kind, metadata }: Service | Job): string => objectName(kind, metadata.name);

const isChanged = ({ changes }: ApplyResponse, { metadata }: Service): boolean =>
  changes.some(({ name, action }) => name === metadata.name && action === 'updated');

const listed = (members: readonly AppMember[]): string => members.map(serviceNameOfMember).join(', ');

const isStopped = ({ status }: Job): boolean => status.stopped !== undefined;

const startsItself = ({ spec }: Job): boolean => (spec.schedule ?? spec.triggers ?? spec.after) !== undefined;

export async function stopApp(
  client: OrionClient,
  { name }: AppMembers,
  options: Parameters<OrionClient['stopApp']>[1] = {},
): Promise<AppOutcome> {
  await client.stopApp(name, options);
  const { services, jobs } = await readApp(client, name);
  const stopped = [...services, ...jobs.filter(isStopped)];
  return {
    services,
    lines: [
      stopped.length === 0
        ? `app/${name} has no services to stop`
        : `app/${name} stopped (${listed(stopped)}): orion start app/${name}`,
    ],
    warnings: jobs
      .filter((job) => startsItself(job) && !isStopped(job))
      .map((job) => `${nameOf(job)} still gets new runs: stopping it needs an admin, since it is privileged`),
  };
}

async function startApp(client: OrionClient, { name, jobs: before }: AppMembers): Promise<AppOutcome> {
  const response = await client.startApp(name);
  const { services, jobs } = await readApp(client, name);
  const wasStopped = new Set(before.filter(isStopped).map(nameOf));
  const started = [
    ...services.filter((one) => isChanged(response, one)),
    ...jobs.filter((one) => wasStopped.has(nameOf(one)) && !isStopped(one)),
  ];
  const line =
    started.length === 0
      ? `app/${name} was not stopped: orion restart app/${name} replaces its replicas`
      : `app/${name} started (${listed(started)})`;
  const warnings = jobs
    .filter(isStopped)
    .map((job) => `${nameOf(job)} is privileged, and stays stopped until an admin starts the app`);
  return { services, lines: [line], warnings };
}

/** Starts the apps and services in `given`. Returns undefined, and starts nothing, if it names no app. A path wins over an app. */
export async function maybeStartApps(
  client: OrionClient,
  given: readonly string[],
): Promise<AppOutcome | undefined> {
  if (!(await namesApp(client, given))) return undefined;
  const { apps, services } = await findTargets(client, given);
  const outcomes: AppOutcome[] = [];
  for (const app of apps) outcomes.push(await startApp(client, app));
  for (const name of services) {
    const service = await client.start(name);
    outcomes.push({ services: [service], lines: [`${nameOf(service)} started`], warnings: [] });
  }
  const closing = async (): Promise<readonly string[]> =>
    (await Promise.all(apps.map(({ name }) => survivalOf(client, name)))).flatMap((one) => one?.line ?? []);
  return { ...merged(outcomes), closing };
}

async function namesApp(client: OrionClient, given: readonly string[]): Promise<boolean> {
  for (const text of given) {
    if (existsSync(text)) continue;
    try {
      if ((await findApp(client, text, ['Service', 'Job'])) !== undefined) return true;
    } catch (error) {
      // Any other name is an image, except `app/NAME` with a typo.
      if (!isOrionError(error, 'NOT_FOUND') || (await isTypo(client, text))) throw error;
    }
  }
  return false;
}

async function isTypo(client: OrionClient, text: string): Promise<boolean> {
  const name = appNameIn(text);
  return name !== undefined && appNear(name, await readMembers(client)) !== undefined;
}

export const merged = (outcomes: readonly AppOutcome[]): AppOutcome => ({
  services: [
    ...new Map(outcomes.flatMap(({ services }) => services).map((one) => [one.metadata.name, one])).values(),
  ],
  lines: outcomes.flatMap(({ lines }) => lines),
  warnings: outcomes.flatMap(({ warnings }) => warnings),
});

export async function restartApp(
  client: OrionClient,
  { name }: AppMembers,
  pull: boolean,
): Promise<AppOutcome> {
  const response = await client.restartApp(name, { pull });
  const { services } = await readApp(client, name);
  const lineOf = (one: Service): string => {
    if (isChanged(response, one)) return `${nameOf(one)} restarts`;
    return one.spec.stopped === true
      ? `${nameOf(one)} stays stopped`
      : `${nameOf(one)} has completed, and does not run again: orion restart ${one.metadata.name} runs it`;
  };
  return {
    services: services.filter((one) => isChanged(response, one)),
    lines: services.length === 0 ? [`app/${name} has no services to restart`] : services.map(lineOf),
    warnings: [],
  };
}

export async function undoApp(
  client: OrionClient,
  { name }: AppMembers,
  options: UndoOptions,
): Promise<AppOutcome> {
  const response = await client.undoApp(name, options);
  const { services } = await readApp(client, name);
  const undone = services.filter((one) => isChanged(response, one));
  // The revisions of services would be mistaken for those of the app.
  const lines = services.map((one) => `${nameOf(one)} ${undone.includes(one) ? 'rolls back' : 'unchanged'}`);
  return { services: undone, lines, warnings: response.warnings ?? [] };
}
