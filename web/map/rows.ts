// The rows of the cluster map: each service with its routes and replicas, followed by its volumes and dependencies.

import { groupBy } from '../../src/lib/group-by.ts';
import type { OrionObject, Route, Service, Volume } from '../../src/model/objects.ts';
import { dependenciesOf } from '../../src/model/services/dependencies.ts';
import { volumeNamesOf } from '../../src/model/services/volumes.ts';
import { nowForAgesMs } from '../../src/model/volumes/ages.ts';
import { routeProblem, targetOfRoute } from '../../src/views/explain/route-state.ts';
import { kindView } from '../../src/views/kinds/list.ts';
import { type Span, span } from '../../src/views/model/cells.ts';
import type { Filter } from '../../src/views/model/filter.ts';
import { type Ref, refOf, refText } from '../../src/views/model/refs.ts';
import { stateSpan } from '../../src/views/model/states.ts';
import { replicaName, type World } from '../../src/views/model/world.ts';
import { ageOf } from '../../src/views/text.ts';

export interface Item {
  readonly ref: Ref;
  readonly text: string;
  readonly state: Span;
}

/** A replica, the data of a volume, or a copy. */
export interface Placed extends Item {
  readonly node: string;
  readonly isCopy?: true;
}

export interface MapRow {
  /** A service, a volume, or the target of a route that leads to no service. */
  readonly subject: Item;
  readonly labels: Readonly<Record<string, string>>;
  readonly routes: readonly Item[];
  /** Dependencies and mounted volumes. */
  readonly uses: readonly Ref[];
  readonly placed: readonly Placed[];
  /** The row that it is indented below: the first one that uses it. */
  readonly parent?: Ref;
  readonly depth?: number;
}

/** A longer chain of dependencies continues at the margin. */
const depthMax = 3;

export const needsAttention = ({ tone }: Span): boolean => tone === 'warn' || tone === 'bad';

const byName = <T extends OrionObject>(objects: ReadonlyMap<string, T>): T[] =>
  [...objects.values()].sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));

const itemOf = (object: OrionObject, world: World, text = object.metadata.name): Item => ({
  ref: refOf(object),
  text,
  state: kindView(object.kind).state?.(object, world) ?? span(''),
});

function routeItem(route: Route, world: World): Item {
  const { host = '*', path } = route.spec;
  const problem = routeProblem(route.spec, (name) => world.services.get(name));
  const state = problem === undefined ? stateSpan('ready') : span('unavailable', 'warn');
  return { ref: refOf(route), text: path === '/' ? host : host + path, state };
}

function serviceRow(service: Service, routes: readonly Route[], world: World): MapRow {
  return {
    subject: itemOf(service, world),
    labels: service.metadata.labels,
    routes: routes.map((route) => routeItem(route, world)),
    uses: [
      ...volumeNamesOf(service.spec).map((name): Ref => ({ kind: 'Volume', name })),
      ...Array.from(new Set(dependenciesOf(service.spec).map(({ name }) => name)), (name): Ref => ({
        kind: 'Service',
        name,
      })),
    ],
    placed: world
      .assignmentsOfService(service.metadata.name)
      .map((one) => Object.assign(itemOf(one, world, replicaName(one)), { node: one.spec.node })),
  };
}

function volumeRow(volume: Volume, world: World, nowMs: number): MapRow {
  const { node: home, copies = [], holders = [], mirror } = volume.status;
  const subject = itemOf(volume, world);
  const copyOn = (node: string): Placed => {
    const copy = { ref: subject.ref, node, isCopy: true } as const;
    const time = copies.find((one) => one.node === node)?.time;
    if (time === undefined) return { ...copy, text: 'copy', state: stateSpan('pending') };
    const isUp = world.nodes.get(node)?.status.state === 'ready';
    const state = isUp ? stateSpan('ready') : span('unavailable', 'warn');
    return { ...copy, text: `copy, ${ageOf(time, nowForAgesMs(volume.status.asOf, nowMs))} old`, state };
  };
  const mirrorOn = (node: string): Placed => {
    const state = mirror?.state === 'current' ? stateSpan('ready') : span(mirror?.state ?? '', 'warn');
    return { ref: subject.ref, node, isCopy: true, text: 'mirror', state };
  };
  const others = new Set([
    ...holders,
    ...copies.map(({ node }) => node),
    ...(mirror?.node === undefined ? [] : [mirror.node]),
  ]);
  const placed = [
    ...(home === undefined ? [] : [{ ...subject, text: 'data', node: home }]),
    ...Array.from(others, (node) => (node === mirror?.node ? mirrorOn(node) : copyOn(node))),
  ];
  return { subject, labels: volume.metadata.labels, routes: [], uses: [], placed };
}

function routeRow(route: Route, world: World): MapRow {
  const item = routeItem(route, world);
  const subject = { ...item, text: targetOfRoute(route.spec) };
  return { subject, labels: route.metadata.labels, routes: [item], uses: [], placed: [] };
}

function allRows(world: World, nowMs: number): readonly MapRow[] {
  const routes = byName(world.objects.Route);
  const main = groupBy(routes, ({ spec }) => spec.service);
  const canaries = groupBy(routes, ({ spec }) => spec.canary?.service);
  const routesTo = ({ metadata }: Service): Route[] =>
    [main, canaries].flatMap((index) => index.get(metadata.name) ?? []);
  return [
    ...byName(world.services).map((one) => serviceRow(one, routesTo(one), world)),
    ...byName(world.objects.Volume).map((one) => volumeRow(one, world, nowMs)),
    ...routes
      .filter(({ spec }) => !world.services.has(spec.service ?? ''))
      .map((one) => routeRow(one, world)),
  ];
}

const wordsOf = ({ subject, routes, placed }: MapRow): string =>
  [
    subject.text,
    subject.state.text,
    ...routes.map(({ text }) => text),
    ...placed.map(({ node }) => node),
  ].join(' ');

/** The rows that match, each followed by what it uses, so that wires are short. Groups that need attention come first. */
export function mapRows(world: World, nowMs: number, filter?: Filter): readonly MapRow[] {
  const rows = allRows(world, nowMs);
  const remaining = new Map(rows.map((row) => [refText(row.subject.ref), row]));
  const take = (ref: Ref, place: Pick<MapRow, 'parent' | 'depth'> = {}): readonly MapRow[] => {
    const row = remaining.get(refText(ref));
    const depth = (place.depth ?? 0) + 1;
    if (row === undefined) return [];
    remaining.delete(refText(ref));
    const below = depth > depthMax ? [] : row.uses.flatMap((used) => take(used, { parent: ref, depth }));
    return [{ ...row, ...place }, ...below];
  };
  const used = new Set(rows.flatMap(({ uses }) => uses.map(refText)));
  const isUsed = ({ subject }: MapRow): boolean => used.has(refText(subject.ref));
  return rows
    .filter((row) => filter?.matches(wordsOf(row), row.labels) ?? true)
    .sort((a, b) => Number(isUsed(a)) - Number(isUsed(b)))
    .map(({ subject }) => take(subject.ref))
    .sort((a, b) => Number(hasTrouble(b)) - Number(hasTrouble(a)))
    .flat();
}

const hasTrouble = (group: readonly MapRow[]): boolean =>
  group.some(({ subject }) => needsAttention(subject.state));
