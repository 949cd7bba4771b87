// The problems of a cluster: the causes among the objects, the peers' alarms, and data that could not be recovered, each with its commands.
// `orion status` and both UIs show this list, and add nothing to it (test/web/recorded/agreement.test.ts).

import { groupBy } from '../../lib/group-by.ts';
import { appNamesOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { isEjecting } from '../../model/services/compose-names.ts';
import { isolationOfReplica } from '../../model/services/leases.ts';
import { isLive } from '../../model/services/replica.ts';
import { isTakenOver } from '../../model/taken-over.ts';
import type { SheetProblem } from '../../model/volumes/recovery-sheet.ts';
import { sheetCommand, sheetProblemAt } from '../../model/volumes/targets.ts';
import { noTargetText } from '../../model/volumes/unsaved-data.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { listed } from '../apps/survival.ts';
import { absenceOf } from '../kinds/peer.ts';
import { type Cause, causesOf } from '../model/causes.ts';
import { refOf, refText } from '../model/refs.ts';
import type { World } from '../model/world.ts';
import { alertNameOf } from './alert-text.ts';
import { failoverOffer, fatesOf, fateWithApps } from './fates.ts';
import { affectedApps, headlineOf } from './headline.ts';
import type { ShownProblem, StatusProblem, Step } from './status-problem.ts';
import { unsavedDataProblem } from './unsaved-status.ts';

export interface ProblemFacts {
  readonly world: World;
  readonly wallMs: number;
  /** Some commands then need another one first. */
  readonly isInsecure?: boolean;
}

type Alarm = ClusterView['alarms'][number];

/** The `object` of the problem with the recovery sheet. */
export const sheetObject = 'alert/recovery-sheet-outdated';

/** Only a leader knows how many voters respond. */
export const hasQuorum = ({ quorum }: ClusterView): boolean => (quorum.have ?? 0) >= quorum.need;

export const gaveWay = ({ alarms, self }: ClusterView): boolean =>
  alarms.some(({ kind, peer }) => kind === 'gave-way' && peer === self);

/** The most important first. */
export function problemsIn({ world, wallMs, isInsecure = false }: ProblemFacts): readonly ShownProblem[] {
  const { cluster } = world;
  const alarms = cluster?.alarms.filter(({ kind }) => kind !== 'job-blocked') ?? []; // The job has that problem.
  // The objects of a peer that has given way are from before the takeover.
  if (cluster !== undefined && gaveWay(cluster)) return bySeverity(alarms.map(ofAlarm));
  const reported = new Set(alarms.map((one) => `alert/${alertNameOf(one)}`));
  const isUnreported = ({ ref, why }: Cause): boolean => !reported.has(refText(ref)) && why !== noTargetText;
  const causes = causesOf(world, wallMs).filter(isUnreported);
  const sheet = sheetProblemAt(world.objects.BackupTarget.values());
  const found = bySeverity([
    ...appNamesOf([...world.services.values()].filter(isEjecting))
      .toSorted()
      .map(ofEjection),
    ...alarms.map(ofAlarm),
    ...withAlertsOnce(causes.map((one) => ofCause(one, world))),
    ...[unsavedDataProblem(world, isInsecure) ?? []].flat(),
    ...(sheet === undefined ? [] : [ofSheet(sheet)]),
  ]);
  return cluster === undefined || hasQuorum(cluster) ? found : withLostQuorum(found, cluster, world);
}

const bySeverity = (problems: readonly ShownProblem[]): readonly ShownProblem[] =>
  problems.toSorted((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));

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
  found: readonly ShownProblem[],
  cluster: ClusterView,
  world: World,
): readonly ShownProblem[] {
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
  object: sheetObject,
  severity: 'warning',
  summary: `The recovery sheet is ${kind}`,
  detail: sentence(message),
  apps: [],
  steps: [{ command: sheetCommand }],
});

/** Only the machine of its command knows whether that still runs. */
const ofEjection = (app: string): StatusProblem => ({
  object: `app/${app}`,
  severity: 'critical',
  summary: `The app ${app} is stopped for an ejection that has not finished`,
  detail: 'Unless its command still runs, that was killed, and its directory is incomplete.',
  apps: [app],
  steps: [
    { command: `orion start app/${app}`, note: 'runs it in orion again' },
    { command: `orion eject app/${app} DIR`, note: 'with a new directory' },
  ],
});

export function ofCause(cause: Cause, world: World): ShownProblem {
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
    cause,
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
const withAlertsOnce = (problems: readonly ShownProblem[]): readonly ShownProblem[] =>
  [...groupBy(problems, ({ object }) => object).values()].flatMap(merged);

function merged(all: readonly ShownProblem[]): ShownProblem | [] {
  const [first] = all;
  if (first === undefined || all.length === 1) return first ?? [];
  return {
    object: first.object,
    severity: first.severity,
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
