// Answers "is all well?": the causes of the dashboard's overview, what the peers report, and the recovery sheet, each with its commands.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf, appNamesOf } from '../../model/apps.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { isOpenNode } from '../../model/scheduling/node.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { isolationOfReplica } from '../../model/services/leases.ts';
import { isLive } from '../../model/services/replica.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { isTakenOver } from '../../model/taken-over.ts';
import { homeOfMembers, homeOfVolumes } from '../../model/volumes/home.ts';
import { sheetCommand, type SheetProblem } from '../../model/volumes/recovery-sheet.ts';
import { noTargetText } from '../../model/volumes/unsaved-data.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { listed } from '../apps/survival.ts';
import { absenceOf } from '../kinds/peer.ts';
import { type Cause, triage } from '../model/causes.ts';
import { refOf, refText } from '../model/refs.ts';
import type { World } from '../model/world.ts';
import { alertNameOf } from './alert-text.ts';
import { failoverOffer, fatesOf, fateWithApps } from './fates.ts';
import { affectedApps, headlineOf } from './headline.ts';
import type { StatusProblem, Step } from './status-problem.ts';
import { appsWithLeftOutData, unsavedDataProblem } from './unsaved-status.ts';

export interface Status {
  readonly cluster: string;
  /** Nothing needs a user. */
  readonly ok: boolean;
  /** Null without a quorum. Everything else is then the last that one peer knows. */
  readonly leader: string | null;
  readonly machines: number;
  readonly apps: number;
  /** The most important first. */
  readonly problems: readonly StatusProblem[];
  /** The apps that are starting, updating or being copied. */
  readonly inProgress: readonly string[];
  /** The apps with data outside of volumes, which no target gets. */
  readonly partlyBackedUp: readonly string[];
  /** The apps that are not on the machine where they were converted or adopted. That is no problem. */
  readonly away: readonly AwayApp[];
}

interface AwayApp {
  readonly app: string;
  readonly node: string;
  readonly home: string;
  /** Its home is up, and takes apps. */
  readonly canReturn: boolean;
}

export interface StatusFacts {
  readonly cluster: ClusterView;
  readonly world: World;
  readonly sheet: SheetProblem | undefined;
  readonly isInsecure: boolean;
  readonly wallMs: number;
}

type Alarm = ClusterView['alarms'][number];

/** Only a leader knows how many voters respond. */
export const hasQuorum = ({ quorum }: ClusterView): boolean => (quorum.have ?? 0) >= quorum.need;

export const gaveWay = ({ alarms, self }: ClusterView): Alarm | undefined =>
  alarms.find(({ kind, peer }) => kind === 'gave-way' && peer === self);

export function statusOf({ cluster, world, sheet, isInsecure, wallMs }: StatusFacts): Status {
  const { causes, expected } = triage(world, wallMs);
  const alarms = cluster.alarms.filter(({ kind }) => kind !== 'job-blocked'); // The job has that problem.
  const reported = new Set(alarms.map((one) => `alert/${alertNameOf(one)}`));
  const isUnreported = ({ ref, why }: Cause): boolean => !reported.has(refText(ref)) && why !== noTargetText;
  const found = [
    ...alarms.map(ofAlarm),
    ...withAlertsOnce(causes.filter(isUnreported).map((one) => ofCause(one, world))),
    ...[unsavedDataProblem(world, isInsecure) ?? []].flat(),
    ...(sheet === undefined ? [] : [ofSheet(sheet)]),
  ].sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));
  const problems = hasQuorum(cluster) || gaveWay(cluster) ? found : withLostQuorum(found, cluster, world);
  return {
    cluster: cluster.name,
    ok: problems.length === 0,
    leader: hasQuorum(cluster) ? cluster.leader : null,
    machines: world.nodes.size,
    apps: appNamesOf([...world.services.values(), ...world.objects.Job.values()]).length,
    problems,
    inProgress: [...new Set(expected.flatMap((one) => affectedApps(one, world)))].sort(),
    partlyBackedUp: world.objects.BackupTarget.size === 0 ? [] : appsWithLeftOutData(world),
    away: awayApps(world),
  };
}

function awayApps(world: World): readonly AwayApp[] {
  return [...groupBy([...world.services.values()], appNameOf)]
    .flatMap(([app, services]) => {
      const volumes = services
        .flatMap(({ spec }) => volumeNamesOf(spec))
        .flatMap((name) => world.objects.Volume.get(name) ?? []);
      const isNode = (name: string): boolean => world.nodes.has(name);
      const [home, node] =
        volumes.length === 0
          ? [
              homeOfMembers(services, isNode),
              services.map(({ status }) => status.appNode?.name).find(Boolean),
            ]
          : placesOf(volumes, isNode);
      if (home === undefined || node === undefined || node === home) return [];
      const machine = world.nodes.get(home);
      return { app, node, home, canReturn: machine !== undefined && isOpenNode(machine) };
    })
    .sort((a, b) => (a.app < b.app ? -1 : 1));
}

/** Their home, and the node of those that were converted there. */
function placesOf(
  volumes: readonly Volume[],
  isNode: (name: string) => boolean,
): readonly (string | undefined)[] {
  const home = homeOfVolumes(volumes, isNode);
  return [home, volumes.find(({ status }) => status.original?.node === home)?.status.node];
}

const sentence = (text: string): string => text.replace(/^./, (first) => first.toUpperCase());

const revive = (machines: string): Step => ({
  command: 'orion doctor',
  note: `on ${machines}, after checking power and network`,
});

/** Those of its replicas and its data. */
const nodesOf = (service: Service, world: World): readonly (string | undefined)[] => [
  ...world
    .assignmentsOfService(service.metadata.name)
    .flatMap(({ spec }) => (spec.desired === 'running' ? spec.node : [])),
  ...[...activeBindings(service), ...(service.status.volumes ?? [])].map(({ node }) => node),
];

/** Whether it has a replica on a lease, on a machine that may well be up. */
const needsLeader = ({ metadata }: Service, absent: readonly string[], world: World): boolean =>
  world
    .assignmentsOfService(metadata.name)
    .filter(({ spec }) => spec.desired === 'running' && !absent.includes(spec.node))
    .some((one) => isLive(one) && isolationOfReplica(one).onIsolation === 'stop');

/** The voters that are missing, and their services, are part of this cause. */
function withLostQuorum(
  found: readonly StatusProblem[],
  cluster: ClusterView,
  world: World,
): readonly StatusProblem[] {
  const absent = cluster.peers.filter((one) => one.voter && absenceOf(one) !== undefined).map(({ id }) => id);
  const stranded = [...world.services.values()].filter((one) =>
    nodesOf(one, world).some((node) => absent.includes(node ?? '')),
  );
  const own = new Set([
    ...absent.flatMap((id) => [`peer/${id}`, `node/${id}`]),
    ...stranded.map((one) => refText(refOf(one))),
  ]);
  const parts = groupBy(found, ({ object }) => own.has(object));
  const fenced = appNamesOf(
    [...world.services.values()].filter((one) => needsLeader(one, absent, world)),
  ).toSorted();
  const apps = [...(parts.get(true) ?? []).flatMap((one) => one.apps), ...appNamesOf(stranded), ...fenced];
  const names = listed(absent, 'and');
  const because = `, because ${names} ${absent.length === 1 ? 'does' : 'do'} not respond`;
  const takeover = {
    command: 'orion cluster takeover',
    note: `as root on ${cluster.self}, if ${names} will stay off`,
  };
  const problem: StatusProblem = {
    object: 'cluster',
    severity: 'critical',
    summary: `The cluster has no leader${absent.length === 0 ? '' : because}`,
    detail: [
      `Nothing can change or fail over. This is the last that ${cluster.self} knows.`,
      ...(fenced.length === 0
        ? []
        : [`These apps stop until there is a leader, so that they never run twice: ${fenced.join(', ')}`]),
    ].join('\n'),
    apps: [...new Set(apps)].sort(),
    steps: absent.length === 0 ? [{ command: 'orion cluster status' }] : [revive(names), takeover],
  };
  return [problem, ...(parts.get(false) ?? [])];
}

function ofAlarm(alarm: Alarm): StatusProblem {
  const { peer, kind, message } = alarm;
  const rejoin = [
    { command: 'orion cluster invite', note: 'on the machine that took over' },
    { command: 'orion cluster join TOKEN', note: `on ${peer}` },
  ];
  const isReplaced = kind === 'gave-way';
  return {
    object: `alert/${alertNameOf(alarm)}`,
    severity: kind === 'archives' || kind === 'certificate' ? 'warning' : 'critical',
    summary: `The machine ${peer} ${isReplaced ? 'has given way to a takeover' : `reports ${alertNameOf(alarm)}`}`,
    detail: sentence(message),
    apps: [],
    steps: isReplaced ? rejoin : [{ command: 'orion doctor', note: `on ${peer}` }],
  };
}

const ofSheet = ({ kind, message }: SheetProblem): StatusProblem => ({
  object: 'alert/recovery-sheet-outdated',
  severity: 'warning',
  summary: `The recovery sheet is ${kind}`,
  detail: sentence(message),
  apps: [],
  steps: [{ command: sheetCommand }],
});

function ofCause(cause: Cause, world: World): StatusProblem {
  const { ref, tone, why } = cause;
  const summary = headlineOf(cause, world);
  const isLost =
    ref.kind === 'Peer' || (ref.kind === 'Node' && world.nodes.get(ref.name)?.status.state !== 'ready');
  const detail = ref.kind === 'Alert' ? why.slice(summary.length + 2) : why; // The summary is its first sentence.
  return {
    object: refText(ref),
    severity: tone === 'bad' ? 'critical' : 'warning',
    summary,
    detail: isLost ? fatesOf(cause, world).map(fateWithApps).join('\n') : sentence(detail),
    apps: affectedApps(cause, world),
    steps: [...(isLost ? stepsForMachine(ref.name, world) : stepsFor(cause)), ...failoverStep(cause, world)],
  };
}

function stepsFor({ ref, incident }: Cause): readonly Step[] {
  if (ref.kind === 'Service') return [{ command: `orion why ${ref.name}` }];
  if (ref.kind === 'Job') return [{ command: `orion why job/${ref.name}` }];
  const describe = { command: `orion describe ${refText(ref)}` };
  if (incident === undefined) return [describe];
  const { node, subject } = incident;
  return [
    node === undefined ? describe : { command: `orion describe node/${node}` },
    { command: `orion silence ${`${ref.name} ${subject}`.trimEnd()} --for 7d`, note: 'if this is expected' },
  ];
}

/** An alert with several subjects is one cause. */
const withAlertsOnce = (problems: readonly StatusProblem[]): readonly StatusProblem[] =>
  [...groupBy(problems, ({ object }) => object).values()].flatMap(merged);

function merged(all: readonly StatusProblem[]): StatusProblem | [] {
  const [first] = all;
  if (first === undefined || all.length === 1) return first ?? [];
  return {
    ...first,
    summary: `The alert ${first.object.replace('alert/', '')} fires ${all.length} times`,
    detail: all.map(({ summary }) => `${summary}.`).join(' '),
    apps: [...new Set(all.flatMap(({ apps }) => apps))].sort(),
    steps: [{ command: `orion describe ${first.object}` }],
  };
}

function stepsForMachine(name: string, world: World): readonly Step[] {
  const node = world.nodes.get(name);
  if (node === undefined || !isTakenOver(node)) return [revive(name)];
  return [
    { command: 'orion cluster invite', note: `prints the line that brings ${name} back` },
    { command: `orion node remove ${name} --force`, note: 'gives it up' },
  ];
}

/** For the apps whose volumes could continue on another node. */
function failoverStep(cause: Cause, world: World): readonly Step[] {
  const subjects = failoverOffer(cause, world).map(({ metadata: { name, owner } }) =>
    owner === undefined ? name : `app/${owner}`,
  );
  const [first, ...others] = new Set(subjects.sort());
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `; likewise for ${others.length} more`;
  return [{ command: `orion volume failover ${first}`, note: `continues from a copy${more}` }];
}
