// Protects a running app from either UI, as `orion start --protect` does: its directories become volumes, which then fail over by themselves.

import type { OrionClient } from '../client/client.ts';
import { appNameOf, appNamesOf } from '../model/apps.ts';
import { clusterSizeOf, type DataFacts, dataFactsOf } from '../model/data-facts.ts';
import { asService } from '../model/jobs/jobs.ts';
import { protectLabel, sharingLevel } from '../model/volumes/conversion.ts';
import { groupsOf } from '../model/volumes/groups.ts';
import { automaticFailover } from '../model/volumes/policy.ts';
import { type AppSubject, hasUncopiedData } from '../views/apps/subject.ts';
import { blockerAmong } from '../views/apps/survival.ts';
import type { Write } from '../views/model/messages.ts';
import { write } from '../views/model/questions.ts';
import type { Neighbours, Reach } from './other-users.ts';
import type { ProtectionPlan } from './protection.ts';

export type Plan = Pick<ProtectionPlan, 'node' | 'rows'>;

const nothingToConvert: Plan = { node: undefined, rows: [] };

/** Measures the data that the app has outside of volumes. */
export async function planProtectionOf(
  client: OrionClient,
  { app: { name, services: members }, world, view }: AppSubject,
  signal: AbortSignal,
): Promise<Plan> {
  if (!hasUncopiedData(members, view)) return nothingToConvert;
  const { services, objects } = world;
  const cluster = world.cluster ?? (await client.cluster()); // The first stats come after the objects.
  const facts = dataFactsOf({
    ...clusterSizeOf(cluster),
    services: [...services.values(), ...Array.from(objects.Job.values(), asService)],
    volumes: [...objects.Volume.values()],
  });
  const node = facts.services.find((one) => one.app === name && one.node !== undefined)?.node;
  if (node === undefined) throw new Error('The app has not started on a machine yet.');
  const mayShare = (cluster.level?.active ?? 0) >= sharingLevel;
  const reach = mayShare ? { isAsked: false, holdsProjects: () => false } : undefined;
  return planRunning(client, { app: name, facts, node, reach, signal });
}

interface Running {
  readonly app: string;
  readonly facts: DataFacts;
  readonly node: string;
  readonly reach: Omit<Reach, 'realPaths'> | undefined;
  readonly neighbours?: Neighbours;
  readonly signal?: AbortSignal;
}

/** Throws CONFLICT. */
export async function planRunning(client: OrionClient, running: Running): Promise<Plan> {
  // The importer is large, and the terminal UI must start quickly.
  const { candidatesOf, planProtection, readReach, surveyBodyOf, withRoots } =
    await import('./protection.ts');
  const { runningProject } = await import('./running-project.ts');
  const { app, facts, node, neighbours, signal } = running;
  const project = runningProject(app, facts, running.reach?.holdsProjects);
  const own = candidatesOf(project, facts);
  const reach =
    running.reach && (await readReach(running.reach, own, running, (body) => client.survey(node, body)));
  const candidates = withRoots(own, { project, facts, node, reach });
  while (candidates.length > 0) {
    signal?.throwIfAborted();
    const survey = await client.survey(node, surveyBodyOf(candidates, { facts, node }));
    if (!survey.isMeasuring)
      return planProtection(candidates, {
        project,
        facts,
        node,
        survey,
        neighbours,
        reach,
        isMove: false,
        hasFilesElsewhere: () => false,
      });
  }
  return nothingToConvert;
}

/**
 * A directory that has kept one app from failing over has kept all that move with `app`. Gives those that are protected automatic
 * failover, if nothing else stands in the way.
 */
export async function protectGroupOf(client: OrionClient, app: string): Promise<void> {
  const { obstacles } = (await client.app(app)).status;
  if (blockerAmong(obstacles) !== undefined || obstacles.every(({ kind }) => kind !== 'manual-failover'))
    return;
  const [services, volumes] = await Promise.all([client.listAll('services'), client.listAll('volumes')]);
  const users = groupsOf({ services: () => services.items, volumes: () => volumes.items, jobs: () => [] })
    .map((group) => group.users)
    .find((all) => all.some((one) => appNameOf(one) === app));
  const isSharer = (name: string): boolean =>
    volumes.items.some(({ status }) => status.original?.sharedWith?.includes(name) === true);
  const apps = appNamesOf(
    (users ?? []).filter((one) => protectLabel in one.metadata.labels || isSharer(appNameOf(one))),
  );
  for (const one of apps) await client.protectApp(one);
}

/** What the user agrees to. Commands and fields are in backticks. */
export const protectionEffects = ({ node, rows }: Plan): readonly string[] => [
  ...(rows.some(({ conversion }) => conversion)
    ? [
        `The app keeps running during the copy, and restarts once. Each path shows its volume while the app is on ${node}, and the originals are kept. The role developer can use the new volumes.`,
      ]
    : []),
  `If its machine is down for ${automaticFailover.afterSeconds} seconds, the app continues on another one from the last copy. It then lacks the writes since that copy, usually those of a minute.`,
  'A Compose file needs no change. In an `orion.yaml`, list its volumes with `failover: auto`.',
];

/** Converts all rows of the plan. If the UI is closed meanwhile, the conversion goes on, and the UI offers the rest again. */
export function protection(name: string, { node, rows }: Plan): Write {
  const volumes = rows.flatMap(({ conversion }) => conversion ?? []);
  const protect = async (client: OrionClient): Promise<void> => {
    if (node !== undefined && volumes.length > 0) {
      const { id } = await client.convert(name, { node, volumes });
      for (const { volume } of volumes) await client.volume(volume).wait({ id, kind: 'import' }, {});
    }
    const obstacle = blockerAmong((await client.app(name)).status.obstacles);
    if (obstacle !== undefined)
      throw new Error(
        `${volumes.length > 0 ? 'the data is in volumes, but ' : ''}it cannot fail over: ${obstacle.message}`,
      );
    await client.protectApp(name);
    if (volumes.some(({ sharedWith }) => sharedWith)) await protectGroupOf(client, name);
  };
  return write(`protect ${name}`, protect, () => 'done');
}
