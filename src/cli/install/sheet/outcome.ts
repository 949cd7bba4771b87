// The table at the end of a recovery: what is back, how old it is, and what to do about the rest.

import type { OrionClient } from '../../../client/index.ts';
import { type AppMembers, appNamed, appNamesOf, membersOf, volumesOfApp } from '../../../model/apps.ts';
import type { Volume } from '../../../model/objects.ts';
import { backupTargetsOf } from '../../../model/volumes/backups.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import { errorMeanings } from '../../../protocol/api/error-meanings.ts';
import type { JobObjects } from '../../../views/explain/why-job.ts';
import { whyApp } from '../../../views/explain/why-members.ts';
import type { State } from '../../../views/model/states.ts';
import { ageOf } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import type { VolumeOutcome } from '../../commands/volumes/lost-volumes.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';

export interface Row {
  readonly what: string;
  readonly state: 'back' | 'empty' | 'starting' | 'not back';
  /** Of its backup. */
  readonly time?: string | undefined;
  readonly note?: string | undefined;
}

const transient = new Set<State>([
  'pending',
  'waiting',
  'starting',
  'updating',
  'unready',
  'lost',
  'unknown',
]);

const columns: readonly Column<Row>[] = [
  { title: 'WHAT', cell: ({ what }) => what },
  {
    title: 'STATE',
    cell: ({ state }) => state,
    tone: ({ state }) => (state === 'back' ? 'good' : state === 'not back' ? 'bad' : 'warning'),
  },
  { title: 'AS OF', cell: ({ time }) => (time === undefined ? '' : timeText(time)) },
  { title: 'AGE', cell: ({ time }) => (time === undefined ? '' : ageOf(time, Date.now())) },
  { title: 'NOTE', cell: ({ note = '' }) => note, isMessage: true },
];

export const renderRows = (rows: readonly Row[], style: TableStyle): string =>
  renderTable(columns, rows, style);

/** `outcomes`: by volume. Until `isSettled`, an app that does not run counts as starting. */
export async function readRows(
  client: OrionClient,
  outcomes: ReadonlyMap<string, VolumeOutcome>,
  isSettled: boolean,
): Promise<readonly Row[]> {
  const [services, jobs, nodes, assignments, volumes] = await Promise.all([
    client.listAll('services'),
    client.listAll('jobs'),
    client.listAll('nodes'),
    client.listAll('assignments'),
    client.listAll('volumes'),
  ]);
  const objects = {
    services: services.items,
    jobs: jobs.items,
    nodes: nodes.items,
    assignments: assignments.items,
    volumes: volumes.items,
    runs: [],
    wallMs: Date.now(),
  };
  const members = [...services.items, ...jobs.items];
  return [
    ...volumes.items.map((one) => volumeRow(one, outcomes.get(one.metadata.name))),
    ...appNamesOf(members)
      .flatMap((name) => appNamed(name, members) ?? [])
      .map((app) => appRow(app, objects, isSettled)),
  ];
}

/** An error that names a restore asks for a choice, which no retry makes. */
const withNextStep = (error: string): string =>
  error.includes('`orion volume restore ')
    ? `${error.replace(` ${errorMeanings.CONFLICT.help}`, '')} Then \`orion volume recover\` restores the others.`
    : `${error}; this command or \`orion volume recover\` tries again`;

function volumeRow(volume: Volume, outcome: VolumeOutcome | undefined): Row {
  const { status } = volume;
  const { name } = volume.metadata;
  const what = `volume/${name}`;
  if (status.outage !== undefined) {
    const note =
      backupTargetsOf(volume).length === 0
        ? `it has no backup: \`orion volume import ${name} --from NODE:/PATH\` fills it from a directory, which may be empty`
        : withNextStep(outcome?.error ?? 'it is unavailable');
    return { what, state: 'not back', note };
  }
  if (outcome?.time !== undefined) return { what, state: 'back', time: outcome.time };
  if (isCache(volume)) return { what, state: 'empty', note: 'it is a cache' };
  return status.phase === 'ready'
    ? { what, state: 'back' }
    : { what, state: 'empty', note: 'it has no data yet' };
}

function appRow(app: AppMembers, objects: JobObjects, isSettled: boolean): Row {
  const what = `app/${app.name}`;
  const lost = objects.volumes?.find(
    ({ metadata, status }) => status.outage !== undefined && volumesOfApp(app).includes(metadata.name),
  );
  if (lost !== undefined)
    return { what, state: 'not back', note: `it waits for volume/${lost.metadata.name}` };
  const paths = membersOf(app)
    .filter((one) => (one.kind === 'Job' ? one.status.stopped : one.spec.stopped) !== undefined)
    .flatMap(({ status }) => status.bindings ?? [])
    .flatMap(({ mounts, imageVolumes }) =>
      mounts.concat(imageVolumes.map((one) => `${one} of its container`)),
    );
  if (paths.length > 0) {
    const note = `it is stopped, since orion has no backup of ${[...new Set(paths)].join(', ')}: put those files back, or do without them, and run \`orion start ${what}\``;
    return { what, state: 'not back', note };
  }
  const [problem] = whyApp(app, objects).problems;
  if (problem === undefined) {
    const isStopped = app.services.some(({ spec }) => spec.stopped === true);
    return { what, state: 'back', note: isStopped ? 'stopped, as it was before' : undefined };
  }
  const note = `${problem.cause || problem.state}; ${problem.next ?? `see \`orion why ${what}\``}`;
  return { what, state: !isSettled || transient.has(problem.state) ? 'starting' : 'not back', note };
}
