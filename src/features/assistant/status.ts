// The state of the cluster as sections of text, from the same views as `orion get`, `why` and `events`.

import { OrionError } from '../../lib/errors.ts';
import { isOpen } from '../../model/alerts/incident.ts';
import { isActive, isFailure, jobNameOf } from '../../model/jobs/jobs.ts';
import { kinds } from '../../model/kinds.ts';
import type { Event, Job, OrionObject, Service } from '../../model/objects.ts';
import { withoutOutput, withoutQuote } from '../../model/services/quotes.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { absent } from '../../server/api/resources/reading.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';
import { diagnosisLines, placementLines } from '../../views/explain/diagnosis-lines.ts';
import { diagnose, diagnoseJob } from '../../views/explain/diagnosis.ts';
import type { KindContext } from '../../views/kinds/kind-view.ts';
import { kindView } from '../../views/kinds/list.ts';
import type { KindName, Listed } from '../../views/model/refs.ts';
import { serviceState } from '../../views/model/service-state.ts';
import { ageOf } from '../../views/text.ts';
import { withLiveStatus } from '../volumes/control/live-status.ts';
import type { VolumeStates } from '../volumes/control/states.ts';
import { shownSpec } from './redact.ts';
import type { FactKind } from './schema.ts';
import type { Section } from './sections.ts';

export interface Sources {
  readonly view: View;
  readonly states: VolumeStates;
  readonly cluster: ClusterView;
  readonly agents: Agents;
  readonly nowMs: number;
}

export type Workload = Service | Job;

/** As `orion why` and `orion logs` take it. */
export const workloadName = ({ kind, metadata }: Workload): string =>
  kind === 'Job' ? `job/${metadata.name}` : metadata.name;

/** Throws NOT_FOUND. */
export function workloadNamed(view: View, name: string): Workload {
  const found =
    view.services.get(name.replace(/^service\//, '')) ?? view.table('job').get(jobNameOf(name) ?? name);
  if (found === undefined) throw new OrionError('NOT_FOUND', `There is no service or job "${name}".`);
  return found;
}

export function needsAttention(view: View, object: OrionObject): boolean {
  const { name } = object.metadata;
  if (object.kind === 'Service')
    return ['bad', 'warn'].includes(serviceState(object, view.assignmentsOfService(name)).tone);
  if (object.kind === 'Node') return object.status.state !== 'ready';
  const run = object.kind === 'Job' ? view.runsOf(name).findLast((one) => !isActive(one)) : undefined;
  return run !== undefined && isFailure(run.status.state);
}

export function statusSections(sources: Sources): readonly Section[] {
  const { view, cluster, nowMs } = sources;
  const incidents = [...view.table('alert').values()].flatMap(({ metadata, status }) =>
    status.incidents
      .filter(isOpen)
      .map(
        ({ state, since, summary }) =>
          `${metadata.name}, ${state}, began ${ageOf(since, nowMs)} ago: ${withoutQuote(summary)}`,
      ),
  );
  return [
    { title: 'Alerts', lines: incidents },
    ...(['Service', 'Node', 'Job'] as const).map((kind) => listSection(sources, kind)),
    { title: 'Peers', lines: table(sources, 'Peer', cluster.peers) },
  ];
}

function objectsOf(sources: Sources, kind: FactKind): readonly OrionObject[] {
  const rows: Iterable<OrionObject> = sources.view.table(kinds[kind].table).values();
  return Array.from(rows, (row) =>
    row.kind === 'Volume' ? withoutOutput(withLiveStatus(row, sources)) : row,
  );
}

/** Objects with problems come first. */
export function listSection(sources: Sources, kind: FactKind): Section {
  const objects = objectsOf(sources, kind);
  const ordered = new Set([...objects.filter((one) => needsAttention(sources.view, one)), ...objects]);
  return { title: `${kind}s`, lines: table(sources, kind, [...ordered]) };
}

function table(
  { view, cluster, nowMs }: Sources,
  kind: KindName,
  items: readonly Listed[],
): readonly string[] {
  const context: KindContext = {
    nowMs,
    cluster,
    serviceOf: (name) => view.services.get(name),
    replicasOf: (service) => view.assignmentsOfService(service),
  };
  const columns = kindView(kind).columns.flatMap((column) =>
    'cell' in column && !column.isWide && column.needs !== 'endpoints' ? [column] : [],
  );
  const rows = items.map((item) => columns.map(({ cell }) => cell(item, context) || '-').join('; '));
  return rows.length === 0 ? [] : [columns.map(({ title }) => title.toLowerCase()).join('; '), ...rows];
}

/** Fields of a node that would crowd out its conditions. */
const longLists = new Set(['capabilities', 'devices', 'files']);

/** Throws NOT_FOUND. */
export function objectSection(sources: Sources, kind: FactKind, name: string): Section {
  const object = objectsOf(sources, kind).find(({ metadata }) => metadata.name === name);
  if (object === undefined) throw absent(kinds[kind].plural, name);
  const lines = Object.entries({ spec: shownSpec(object), status: object.status }).flatMap(([part, fields]) =>
    Object.entries(fields).flatMap(([field, value]: [string, unknown]) =>
      (longLists.has(field) ? [] : [value].flat()).map((one) => `${part}.${field}: ${JSON.stringify(one)}`),
    ),
  );
  return { title: `${kind} ${name}`, lines };
}

export function whySection(sources: Sources, workload: Workload): Section {
  const { view, nowMs } = sources;
  const objects = {
    services: [...view.services.values()],
    jobs: [...view.table('job').values()],
    runs: view.runsOf(workload.metadata.name),
    nodes: [...view.nodes.values()],
    assignments: [...view.assignments.values()],
    volumes: objectsOf(sources, 'Volume').filter((one) => one.kind === 'Volume'),
    events: [],
    wallMs: nowMs,
  };
  const name = workloadName(workload);
  const diagnosis = workload.kind === 'Job' ? diagnoseJob(workload, objects) : diagnose(workload, objects);
  const lines = [
    ...diagnosisLines(name, { ...diagnosis, output: [] }, Infinity),
    ...(diagnosis.placement === undefined ? [] : placementLines(diagnosis.placement, Infinity)),
  ].map((line) => line.map(({ text }) => text).join(''));
  return { title: `orion why ${name}`, lines: [...lines, `Spec: ${JSON.stringify(shownSpec(workload))}`] };
}

const hiddenKinds = new Set(['Token', 'Secret', 'Backup', 'BackupTarget']);

/** Replicas and runs are named after their service or job. */
export const isAbout = ({ spec: { regarding } }: Event, name: string): boolean =>
  regarding.name === name ||
  (['Assignment', 'Run'].includes(regarding.kind) &&
    regarding.name.startsWith(name) &&
    /^-\d+(-\w+)*$/.test(regarding.name.slice(name.length)));

export function eventSection({ view, nowMs }: Sources, isWanted: (event: Event) => boolean): Section {
  const lines = [...view.events.values()]
    .filter((event) => !hiddenKinds.has(event.spec.regarding.kind) && isWanted(event))
    .toSorted((a, b) => Date.parse(b.status.lastSeen) - Date.parse(a.status.lastSeen))
    .map(({ spec: { type, regarding, message }, status: { lastSeen, count } }) => {
      const times = count > 1 ? ` (${count} times)` : '';
      return `${ageOf(lastSeen, nowMs)} ago, ${type}, ${regarding.name}: ${withoutQuote(message)}${times}`;
    });
  return { title: 'Events, newest first', lines };
}
