// The rows of the trees, from the view descriptors.

import type { OrionObject } from '../src/model/objects.ts';
import { kindView } from '../src/views/kinds/list.ts';
import type { Tone } from '../src/views/model/cells.ts';
import { plural } from '../src/views/model/wording.ts';
import type { World } from '../src/views/model/world.ts';
import type { LiveCluster } from './live-cluster.ts';
import { memberOf, type Target } from './targets.ts';

/** The target of a command. It includes the cluster, so a later change of the selection cannot redirect the command. */
export interface Subject {
  readonly target: Target;
  /** Menus in package.json match it as `viewItem`. `Task` is the assignment of a run. */
  readonly kind: OrionObject['kind'] | 'Task';
  /** For an assignment, the name of its service. */
  readonly name: string;
  readonly replica?: number;
}

export interface Row extends Subject {
  readonly id: string;
  readonly label: string;
  readonly description: string;
  readonly tone: Tone;
  readonly tooltip: string;
  readonly children: readonly Row[];
}

export function rowsOf(kind: OrionObject['kind'], target: Target, world: World): readonly Row[] {
  const objects: readonly OrionObject[] = [...world.objects[kind].values()];
  return objects.map((object) => rowOf(object, target, world)).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A cluster, followed by the members of its federation. */
export function clusterRows(
  target: Target,
  { world, problem }: LiveCluster,
  selected: Target | undefined,
): readonly Row[] {
  const summary = problem ?? joined(plural(world.nodes.size, 'node'), plural(world.services.size, 'service'));
  const rowFor = (
    cluster: Target,
    { description, tone, tooltip }: Pick<Row, 'description' | 'tone' | 'tooltip'>,
  ): Row => ({
    target: cluster,
    kind: 'Cluster',
    name: cluster.name,
    id: cluster.id,
    label: cluster.name,
    description: cluster.id === selected?.id ? joined('selected', description) : description,
    tone,
    tooltip,
    children: [],
  });
  const hub = rowFor(target, {
    description: summary,
    tone: problem === undefined ? 'good' : 'warn',
    tooltip: summary,
  });
  const unknown = { description: 'unknown', tone: 'dim', tooltip: summary } as const;
  const members = rowsOf('Cluster', target, world);
  return [
    hub,
    ...members.map((row) => rowFor(memberOf(target, row.name), problem === undefined ? row : unknown)),
  ];
}

function rowOf(object: OrionObject, target: Target, world: World): Row {
  const view = kindView(object.kind);
  const nowMs = Date.now();
  const state = view.state?.(object, world);
  const problem = view.problem?.(object, world, nowMs);
  const facts = view.facts(object, { nowMs }).filter(({ value }) => value !== '');
  return {
    ...subjectOf(object, target),
    id: `${target.id} ${object.kind} ${object.metadata.name}`,
    label: view.alias?.(object)?.value ?? object.metadata.name,
    description: joined(state?.text, detailOf(object), problem?.why),
    tone: problem?.tone ?? state?.tone ?? 'plain',
    tooltip: facts.map(({ title, value }) => `${title}: ${value}`).join('\n'),
    children: childrenOf(object, world).map((child) => rowOf(child, target, world)),
  };
}

function subjectOf(object: OrionObject, target: Target): Subject {
  if (object.kind !== 'Assignment') return { target, kind: object.kind, name: object.metadata.name };
  const { service, index, workload } = object.spec;
  return { target, kind: workload.run === undefined ? 'Assignment' : 'Task', name: service, replica: index };
}

function detailOf(object: OrionObject): string | undefined {
  if (object.kind === 'Service') return `${object.status.ready}/${object.status.desired}`;
  if (object.kind === 'Assignment') return object.spec.node;
  if (object.kind === 'Job' && object.spec.after !== undefined)
    return `after ${object.spec.after.join(', ')}`;
  return undefined;
}

function childrenOf({ kind, metadata: { name } }: OrionObject, world: World): readonly OrionObject[] {
  if (kind === 'Service') return world.assignmentsOfService(name);
  if (kind === 'Node') return world.assignmentsOfNode(name);
  return kind === 'Job' ? world.runsOfJob(name) : [];
}

const joined = (...parts: readonly (string | undefined)[]): string => parts.filter(Boolean).join(' · ');
