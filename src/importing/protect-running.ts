// Protects a running app from either UI, as `orion start --protect` does: its directories become volumes, which then fail over by themselves.

import type { OrionClient } from '../client/client.ts';
import { clusterSizeOf, type DataFacts, dataFactsOf } from '../model/data-facts.ts';
import { asService } from '../model/jobs/jobs.ts';
import { sharingLevel } from '../model/volumes/conversion.ts';
import { automaticFailover } from '../model/volumes/policy.ts';
import { appsProtectedWith } from '../model/volumes/protected-apps.ts';
import type { ProtectionForecast } from '../protocol/api/plans.ts';
import { type AppSubject, hasUncopiedData } from '../views/apps/subject.ts';
import { blockerAmong, isLasting, outlookOf } from '../views/apps/survival.ts';
import type { Text } from '../views/model/cells.ts';
import type { Question } from '../views/model/outcome.ts';
import { line, listed, write } from '../views/model/questions.ts';
import { volumeNamesIn } from '../views/volumes/volume-names.ts';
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

/** Gives automatic failover to the apps that move with `app`, if nothing else stands in the way. */
export async function protectGroupOf(client: OrionClient, app: string): Promise<void> {
  const { obstacles } = (await client.app(app)).status;
  if (blockerAmong(obstacles) !== undefined || obstacles.every(({ kind }) => kind !== 'manual-failover'))
    return;
  const [services, volumes] = await Promise.all([client.listAll('services'), client.listAll('volumes')]);
  for (const one of appsProtectedWith(app, services.items, volumes.items)) await client.protectApp(one);
}

export const protectionTexts = {
  measuring: 'Measuring its data…',
  planning: 'Asking whether it would survive…',
} as const;

/**
 * The confirmation, with the leader's verdict on the app after all rows of the plan are converted. The write is one request,
 * which the cluster completes without the UI. There is none if it would change nothing.
 */
export async function foreseeProtection(
  client: OrionClient,
  { app: { name }, world }: AppSubject,
  { node, rows }: Plan,
): Promise<Pick<Question, 'lines' | 'writes'>> {
  const volumes = rows.flatMap((row) => row.conversion ?? []);
  const conversion = node === undefined || volumes.length === 0 ? undefined : { node, volumes };
  const forecast = await client.planProtection({ app: name, conversion });
  const { protects } = forecast;
  const protect = async (own: OrionClient): Promise<unknown> => {
    if (conversion === undefined) return own.protectApp(name);
    const { id } = await own.convert(name, { ...conversion, protects });
    return Promise.all(volumes.map(({ volume }) => own.volume(volume).wait({ id, kind: 'import' }, {})));
  };
  const effects = [
    conversion !== undefined &&
      `The app keeps running during the copy, and restarts once. Each path shows its volume while the app is on ${node}, and the originals are kept. The role developer can use the new volumes.`,
    protects.length > 1 &&
      `These apps move with it, and get automatic failover, too: ${protects.filter((one) => one !== name).join(', ')}.`,
    protects.length > 0 &&
      'A Compose file needs no change. In an `orion.yaml`, list its volumes with `failover: auto`.',
  ];
  const isIdle = conversion === undefined && protects.length === 0;
  const verdict = verdictLines(forecast, isIdle).map(({ text, tone }) =>
    line(volumeNamesIn(world).inText(text), tone),
  );
  return {
    lines: [...verdict, ...effects.flatMap((text) => (text === false ? [] : line(text, 'dim')))],
    writes: isIdle ? [] : [write(`protect ${name}`, protect, () => 'done')],
  };
}

function verdictLines({ app: { status }, protects }: ProtectionForecast, isIdle: boolean): readonly Text[] {
  const outlook = outlookOf(status.obstacles);
  if (outlook === 'yes')
    return [
      line('It will survive its machine, once its data has a copy.', 'good'),
      line(
        `If its machine is down for ${automaticFailover.afterSeconds} seconds, the app continues on another one from the last copy. It then lacks the writes since that copy, usually those of a minute.`,
      ),
    ];
  const reasons = status.obstacles.filter(
    (one) => isLasting(one) && (protects.length > 0 || one.kind !== 'manual-failover'),
  );
  const gain = isIdle
    ? 'Protecting it would change nothing.'
    : 'Its failover stays manual. Protect it again once that is resolved.';
  return [
    outlook === 'no'
      ? line('It will still not survive its machine:', 'bad')
      : line('It will survive its machine only after a manual failover:', 'warn'),
    ...listed(
      reasons.map(({ message, hint }) => line(`  ${message}${hint === undefined ? '' : `: ${hint}`}.`)),
    ),
    ...(protects.length === 0 ? [line(gain)] : []),
  ];
}
