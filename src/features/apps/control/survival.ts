// Whether apps survive the loss of a machine. `orion get apps`, `orion plan --lose`, the end of a start and both UIs show this result.
// Owns: the nodes that count for an app, and the verdict. Does not own: any rule of placement or failover. It asks the
// functions that the controllers use (node-loss.ts), and test/control/survival.test.ts compares it with what they then do.
// S1. Every lasting obstacle is reported, also next to temporary ones: a caller may turn on automatic failover if none is lasting.
// S2. The generators yield between steps, and rows may change meanwhile.

import { groupBy } from '../../../lib/group-by.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { LocalCall, Need } from '../../../model/network/needs.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { isJobMember, needsOf } from '../../../model/scheduling/app.ts';
import { isolationOfReplica } from '../../../model/services/leases.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { homeOfMembers } from '../../../model/volumes/home.ts';
import { isStoppedMember } from '../../../model/volumes/idle.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import type { AppLoss, AppView, Obstacle, PlannedApp } from '../../../protocol/api/apps.ts';
import { chooseNode } from '../../../server/control/scheduler/app-placement.ts';
import { SchedulingPass } from '../../../server/control/scheduler/scheduler.ts';
import { outlookOf, survivalWith } from '../../../views/apps/survival.ts';
import { causeOf, failedRehearsalOf, lastRehearsalOf } from '../../rehearsals/state/records.ts';
import { groupIn, groupsIn } from '../../volumes/control/groups.ts';
import { HolderPlanner } from '../../volumes/control/holders.ts';
import { losesNothing } from '../../volumes/control/mirror-status.ts';
import { addressObstacles, entrancesOf, vlanObstacles } from './addresses.ts';
import { Dependencies, localCallObstacles, loopbackObstacle, obstaclesOfNeed } from './dependencies.ts';
import { willBind } from './directories.ts';
import type { SurvivalFacts } from './facts.ts';
import { firewallObstacles } from './firewalls.ts';
import { fitsOn, misfitsOn, openNodes } from './misfits.ts';
import { type Outcome, planNodeLoss } from './node-loss.ts';
import { type Front, frontsIn, localProxyObstacle, obstaclesBehind } from './proxies.ts';
import { quorumObstacles, twoVoters, withSizeOnce } from './quorum.ts';
import {
  appOfMember,
  asStarted,
  isRunning,
  isWanted,
  membersIn,
  nodesOf,
  type Unit,
  unitOf,
} from './units.ts';

interface SurveyedApp {
  readonly name: string;
  readonly members: readonly Service[];
  /** The members that are no jobs. */
  readonly services: readonly Service[];
  readonly units: readonly Unit[];
  /** The nodes at whose addresses its clients arrive. */
  readonly entrances: readonly string[];
  /** The own proxies without which no client reaches it. */
  readonly fronts: readonly Front[];
  readonly needs: readonly Need[];
  readonly localCalls: readonly LocalCall[];
  /** Its port, if only programs of its machine can call it. */
  readonly loopbackPort: number | undefined;
}

interface Survey {
  /** Sorted by name. */
  readonly apps: readonly SurveyedApp[];
  /** By the name of a member. */
  readonly units: ReadonlyMap<string, Unit>;
  /** The nodes whose loss concerns a unit. */
  readonly homes: ReadonlyMap<Unit, readonly string[]>;
  /** Why a unit fits no node even now. */
  readonly unplaced: ReadonlyMap<Unit, readonly Obstacle[]>;
  readonly holders: HolderPlanner;
}

/** All apps, or the one that is named `only`. */
export function* surveyApps(facts: SurvivalFacts, only?: string): Generator<void, readonly AppView[]> {
  const survey = yield* surveyOf(facts);
  const apps = survey.apps.filter(({ name }) => name === (only ?? name));
  const outcomes = new Map<string, ReadonlyMap<Unit, Outcome>>();
  for (const node of sortedUnique(apps.flatMap((app) => concerning(app, survey))))
    outcomes.set(node, yield* outcomesWithout(node, survey, facts));
  const quorums = new Map([...outcomes.keys()].map((node) => [node, quorumObstacles(node, facts)]));
  return apps.map((app) => {
    const nodes = homesOf(app, survey);
    const losses = concerning(app, survey).map((node) =>
      lossOf(app, node, survey, facts, outcomes.get(node), quorums.get(node)),
    );
    const found = [
      ...losses.flatMap((loss) => loss.obstacles),
      ...app.units.flatMap((unit) => survey.unplaced.get(unit) ?? []),
    ];
    const obstacles = ordered(
      found.some(({ kind }) => kind === 'quorum') ? found : [...found, ...twoVoters(facts)],
    );
    const names = app.members.map(({ metadata }) => metadata.name);
    const rehearsal = lastRehearsalOf(app);
    return {
      metadata: { name: app.name },
      status: {
        survives: survivalWith(obstacles),
        ...dataLossOf(
          app.units.flatMap(({ volumes }) => volumes),
          obstacles,
          facts,
        ),
        obstacles,
        ...(rehearsal && { rehearsal }),
        nodes,
        services: sortedUnique(names.filter((name) => jobNameOf(name) === undefined)),
        jobs: sortedUnique(names.flatMap((name) => jobNameOf(name) ?? [])),
        volumes: sortedUnique(app.members.flatMap(({ spec }) => volumeNamesOf(spec))),
        losses,
      },
    };
  });
}

/**
 * The apps that have something on `node`, that others would preempt, that lose their proxy or address, or that stop without a quorum.
 * Stopped apps do not count.
 */
export function* planAppLoss(node: string, facts: SurvivalFacts): Generator<void, readonly PlannedApp[]> {
  const survey = yield* surveyOf(facts);
  const outcomes = yield* outcomesWithout(node, survey, facts);
  const quorum = quorumObstacles(node, facts);
  const stops = ({ replicas }: Unit): boolean =>
    quorum.length > 0 &&
    replicas.some((one) => isRunning(one) && isolationOfReplica(one).onIsolation === 'stop');
  const rows = { services: facts.view.services, jobs: facts.view.table('job') };
  return survey.apps
    .filter(({ members }) => !members.every(({ metadata }) => isStoppedMember(metadata.name, rows)))
    .filter(
      (app) =>
        app.units.some((unit) => outcomes.has(unit) || stops(unit)) ||
        needObstacles(app, node, survey, outcomes).length > 0 ||
        addressObstacles(app.services, node, facts.view).length > 0 ||
        proxyObstacles(app, node, survey, outcomes).length > 0,
    )
    .map((app) => Object.assign({ name: app.name }, lossOf(app, node, survey, facts, outcomes, quorum)));
}

const homesOf = ({ units }: Pick<SurveyedApp, 'units'>, { homes }: Survey): readonly string[] =>
  sortedUnique(units.flatMap((unit) => homes.get(unit) ?? []));

/** Its nodes, and those of its proxies. */
const concerning = (app: SurveyedApp, survey: Survey): readonly string[] =>
  sortedUnique([
    ...homesOf(app, survey),
    ...app.entrances,
    ...app.needs.flatMap((need) =>
      'node' in need ? need.node : homesOf(appNamed(need.app, survey), survey),
    ),
    ...app.fronts.flatMap((front) => (front.kind === 'local' ? (front.node ?? []) : [])),
    ...survey.apps
      .filter(({ name }) => app.fronts.some((front) => front.name === name))
      .flatMap((proxy) => homesOf(proxy, survey)),
  ]);

const appNamed = (name: string, { apps }: Survey): Pick<SurveyedApp, 'units'> =>
  apps.find((one) => one.name === name) ?? { units: [] };

function needObstacles(
  app: SurveyedApp,
  node: string,
  survey: Survey,
  outcomes: ReadonlyMap<Unit, Outcome> | undefined,
): readonly Obstacle[] {
  const { needs, localCalls, fronts, loopbackPort, members } = app;
  const obstaclesOf = (name: string): readonly Obstacle[] =>
    appNamed(name, survey).units.flatMap((unit) => outcomes?.get(unit)?.obstacles ?? []);
  const nodesAfter = (name: string): readonly string[] =>
    appNamed(name, survey).units.flatMap((unit) => outcomes?.get(unit)?.to ?? survey.homes.get(unit) ?? []);
  const isApart = ({ client, server }: LocalCall): boolean =>
    nodesAfter(client).some((one) => !nodesAfter(server).includes(one));
  const isLocal = loopbackPort !== undefined && fronts.length === 0 && homesOf(app, survey).includes(node);
  return [
    ...(isLocal ? [loopbackObstacle(loopbackPort, homeOfMembers(members, () => true) ?? node)] : []),
    ...needs.flatMap((need) => obstaclesOfNeed(need, node, obstaclesOf)),
    ...(homesOf(app, survey).includes(node) ? localCalls.filter(isApart).flatMap(localCallObstacles) : []),
  ];
}

function proxyObstacles(
  app: SurveyedApp,
  node: string,
  survey: Survey,
  outcomes: ReadonlyMap<Unit, Outcome> | undefined,
): readonly Obstacle[] {
  const homes = homesOf(app, survey);
  return app.fronts.flatMap((front) => {
    const units = survey.apps.find(({ name }) => name === front.name)?.units ?? [];
    if (front.kind === 'app')
      return obstaclesBehind(
        front,
        units.flatMap((unit) => outcomes?.get(unit)?.obstacles ?? []),
      );
    const isHit = [front.node, ...homes].includes(node) || units.some((unit) => outcomes?.has(unit));
    return isHit ? localProxyObstacle(front, front.node ?? 'its own node') : [];
  });
}

function* surveyOf(facts: SurvivalFacts): Generator<void, Survey> {
  const { view, spareBytesOf } = facts;
  const members = membersIn(view);
  const units = new Map<string, Unit>();
  for (const member of members) {
    if (units.has(member.metadata.name)) continue;
    const unit = unitOf(member, view);
    for (const { metadata } of unit.members) units.set(metadata.name, unit);
  }
  const frontsOf = frontsIn(view);
  const dependencies = new Dependencies(view, facts.shares);
  const apps = Array.from(groupBy(members, appOfMember), ([name, own]) => ({
    name,
    members: own,
    services: own.filter((one) => !isJobMember(one)),
    entrances: entrancesOf(own, view),
    units: [...new Set(own.flatMap(({ metadata }) => units.get(metadata.name) ?? []))],
    fronts: frontsOf(name, own),
    needs: dependencies.needsOf(name),
    localCalls: dependencies.localCallsOf(name),
    loopbackPort: dependencies.loopbackPortOf(name),
  })).sort((a, b) => (a.name < b.name ? -1 : 1));
  const homes = new Map([...new Set(units.values())].map((unit) => [unit, nodesOf(unit)]));
  const unplaced = new Map<Unit, readonly Obstacle[]>();
  const open = openNodes(facts);
  for (const app of apps) {
    const hasHome = app.units.some((unit) => homes.get(unit)?.length !== 0);
    for (const unit of app.units) {
      if (homes.get(unit)?.length !== 0 || needsOf(asStarted(unit), true).length === 0) continue;
      const fitting = open.filter((node) => fitsOn(unit, node, facts));
      // A job or a sleeping service that may start on several nodes, and keeps nothing there, depends on none of them.
      const staysThere =
        unit.volumes.length > 0 || unit.members.some((one) => isWanted(one) || willBind(one, unit));
      if (fitting.length === 0) unplaced.set(unit, misfitsOn(unit, open, facts));
      else if (fitting.length === 1 || staysThere || !hasHome)
        homes.set(unit, forecastHome(unit, fitting, facts)); // S1
      yield;
    }
  }
  return {
    apps,
    units,
    homes,
    unplaced,
    holders: new HolderPlanner(groupsIn(view), facts, spareBytesOf),
  };
}

/** The node on which the scheduler would place a unit that has none. */
function forecastHome(
  unit: Unit,
  fitting: readonly string[],
  { view, states, memory }: SurvivalFacts,
): readonly string[] {
  const pass = new SchedulingPass({
    view,
    liveNodes: new Set(fitting),
    reservations: [],
    memory,
    wallMs: states.wallMs(),
  });
  const decision = chooseNode(asStarted(unit), pass.sitesFor(unit));
  return decision.kind === 'move' ? [decision.node] : fitting.slice(0, 1);
}

function outcomesWithout(
  node: string,
  { units: all, homes, holders }: Survey,
  facts: SurvivalFacts,
): Generator<void, ReadonlyMap<Unit, Outcome>> {
  const units = [...homes].flatMap(([unit, nodes]) => (nodes.includes(node) ? [unit] : []));
  return planNodeLoss(node, { units, all }, holders, facts);
}

function lossOf(
  app: SurveyedApp,
  node: string,
  survey: Survey,
  facts: SurvivalFacts,
  outcomes: ReadonlyMap<Unit, Outcome> | undefined,
  quorum: readonly Obstacle[] = [],
): AppLoss {
  const { units } = app;
  const own = units.flatMap((unit) => outcomes?.get(unit) ?? []);
  const rehearsed = own.length > 0 ? rehearsalObstacles(app) : [];
  const to = sortedUnique(own.flatMap((one) => one.to));
  const found = [
    ...quorum,
    ...own.flatMap((one) => one.obstacles),
    ...proxyObstacles(app, node, survey, outcomes),
    ...needObstacles(app, node, survey, outcomes),
    ...addressObstacles(app.services, node, facts.view),
    ...firewallObstacles(app.services, to, facts.view),
    ...vlanObstacles(app.services, to, facts.view),
    ...rehearsed,
  ];
  const volumes = units.flatMap((unit) => unit.volumes).filter(({ status }) => status.node === node);
  const obstacles = ordered(withSizeOnce(found, volumes, facts));
  const isStuck = quorum.length > 0 || own.some((one) => one.to.length === 0);
  return {
    node,
    survives: survivalWith(obstacles),
    ...dataLossOf(volumes, obstacles, facts),
    to: isStuck ? [] : to,
    obstacles,
  };
}

/** The forecast does not depend on it, because no failover does. */
function rehearsalObstacles(app: SurveyedApp): readonly Obstacle[] {
  const failure = failedRehearsalOf(app);
  if (failure === undefined) return [];
  const message = `the rehearsal on ${failure.node} has failed: ${causeOf(failure)}`;
  return [
    { kind: 'rehearsal', message, hint: `remove the cause, and run \`orion rehearse app/${app.name}\`` },
  ];
}

/** What happens to the data of an app that survives. */
function dataLossOf(
  volumes: readonly Volume[],
  obstacles: readonly Obstacle[],
  facts: SurvivalFacts,
): Pick<AppLoss, 'losesNothing'> {
  if (outlookOf(obstacles) === 'no') return {};
  const valuable = volumes.filter((one) => !isCache(one));
  const ready = valuable.filter(({ status }) => status.phase === 'ready');
  const groups = [...new Set(ready.map((one) => groupIn(facts.view, one)))];
  const isLossless =
    survivalWith(obstacles) !== 'no' && groups.length > 0 && groups.every((one) => losesNothing(one, facts));
  return isLossless ? { losesNothing: true } : {};
}

/** A user's own data comes first, and a setting last. */
const kindOrder: readonly Obstacle['kind'][] = [
  'directory',
  'image-volume',
  'no-node',
  'no-copy',
  'no-restart',
  'proxy',
  'loopback',
  'dependency',
  'firewall',
  'address',
  'rehearsal',
  'quorum',
  'no-image',
  'pending',
  'node-down',
  'cache',
  'stale-copy',
  'manual-failover',
];

const rankOf = ({ kind, isPassing }: Obstacle): number =>
  kindOrder.indexOf(kind) + (isPassing === true ? kindOrder.length : 0);

/** Removes duplicates, and puts the lasting obstacles first. */
const ordered = (obstacles: readonly Obstacle[]): readonly Obstacle[] =>
  [...new Map(obstacles.map((one) => [one.message, one])).values()].sort((a, b) => rankOf(a) - rankOf(b));

const sortedUnique = (names: readonly string[]): readonly string[] => [...new Set(names)].sort();
