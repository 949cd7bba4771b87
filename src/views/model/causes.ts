// Groups problems by their cause: a machine that is down is one entry, with all that has failed because of it.
//
// C1. No problem is dropped: it is a cause, or an effect of exactly one. Only a group that is expected as a whole needs no user.
// C2. A program that fails by itself is its own cause, wherever it runs.

import type { Incident } from '../../features/alerts/schema.ts';
import { groupBy } from '../../lib/group-by.ts';
import type { BuiltInName } from '../../model/alerts/names.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { placeNamesOf, placeProblem } from '../../model/volumes/places.ts';
import { currentIncidents } from '../explain/alert-text.ts';
import { isExpected } from '../explain/expected.ts';
import { type Problem, problemsOf } from './problems.ts';
import { type KindName, type Ref, refText } from './refs.ts';
import { stateIn } from './service-state.ts';
import type { State } from './states.ts';
import { objectOf, type World } from './world.ts';

interface Symptom extends Problem {
  /** Unique: an alert has a symptom for each incident. */
  readonly key: string;
  readonly incident?: Incident;
}

export interface Cause extends Symptom {
  readonly effects: readonly Symptom[];
}

/** The built-in alerts that repeat the problem of their subject, with its kind. */
const repeating: Readonly<Record<string, KindName>> = {
  'node-down': 'Node',
  'drain-blocked': 'Node',
  'disk-unavailable': 'Node',
  'port-blocked': 'Node',
  'proxy-failing': 'Node',
  'peer-down': 'Peer',
  'service-unavailable': 'Service',
  'service-degraded': 'Service',
  'service-not-spread': 'Service',
  'crash-loop': 'Service',
  'rollout-failed': 'Service',
  'run-failed': 'Job',
  'job-blocked': 'Job',
  'volume-unavailable': 'Volume',
  'volume-at-risk': 'Volume',
  'volume-held-back': 'Volume',
  'volume-copy-old': 'Volume',
  'volume-no-holder': 'Volume',
  'volume-no-mirror': 'Volume',
  'backup-target-missing': 'BackupTarget',
  'backup-target-unusable': 'BackupTarget',
  'backup-check-failed': 'BackupTarget',
  'route-broken': 'Route',
  'certificate-failing': 'Certificate',
  'address-unavailable': 'Address',
  'address-no-standby': 'Address',
  'address-conflict': 'Address',
  'repository-failing': 'Repository',
  'deployment-failed': 'Repository',
  'channel-failing': 'Channel',
  'plugin-failing': 'Plugin',
  'upgrade-failed': 'Upgrade',
} satisfies Partial<Record<BuiltInName, KindName>>;

/** These alerts only deliver news. */
const news = new Set<string>([
  'update-available',
  'update-done',
  'recovery-sheet-outdated',
] satisfies BuiltInName[]);

/** The states in which a program is the cause of its own failure (C2). */
const ownFailures = new Set<State>(['crashing', 'failed', 'unready', 'reverted']);

/** The causes that need a user, the most severe first. */
export const causesOf = (world: World, wallMs: number): readonly Cause[] => triage(world, wallMs).causes;

/** `expected`: such as an ordinary start, or an update that is going well. */
export function triage(world: World, wallMs: number): Record<'causes' | 'expected', readonly Cause[]> {
  const groups = groupBy(groupByCause(world, wallMs), (cause) =>
    [cause, ...cause.effects].every((one) => isExpected(one, world)),
  );
  return { causes: groups.get(false) ?? [], expected: groups.get(true) ?? [] };
}

/** A cause is as severe as its worst effect. */
function groupByCause(world: World, wallMs: number): readonly Cause[] {
  const symptoms = problemsOf(world, wallMs).flatMap((problem) => symptomsOf(problem, world));
  const byKey = new Map(symptoms.map((one) => [one.key, one]));
  const alike = groupBy(symptoms, (one) => sharedObstacle(one, world));
  const parents = new Map<Symptom, Symptom>();
  const rootOf = (one: Symptom): Symptom => {
    const parent = parents.get(one);
    return parent === undefined ? one : rootOf(parent);
  };
  for (const one of symptoms) {
    const suspects = suspectsOf(one, world).map((ref) => byKey.get(refText(ref)));
    const parent = [...suspects, alike.get(sharedObstacle(one, world))?.[0]].find(
      (other) => other !== undefined && rootOf(other) !== one,
    );
    if (parent !== undefined) parents.set(one, parent);
  }
  return Array.from(groupBy(symptoms, rootOf), ([root, all]): Cause => ({
    ...root,
    tone: all.some(({ tone }) => tone === 'bad') ? 'bad' : 'warn',
    effects: all.filter((one) => one !== root),
  })).sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}

function symptomsOf(problem: Problem, world: World): readonly Symptom[] {
  const [key, object] = [refText(problem.ref), objectOf(world, problem.ref)];
  if (object?.kind !== 'Alert') return [{ ...problem, key }];
  if (news.has(problem.ref.name)) return [];
  return Array.from(currentIncidents(object), (incident) => ({
    ...problem,
    key: `${key}/${incident.id}`,
    why: incident.summary,
    incident,
  }));
}

/** The same for all objects that lack the same thing, such as a node for their copies. */
function sharedObstacle({ key, ref, why }: Symptom, world: World): string {
  const object = objectOf(world, ref);
  const isShared =
    object?.kind === 'Volume' || (object?.kind === 'Service' && stateIn(world, object).word === 'unplaced');
  return isShared ? `${ref.kind}: ${why}` : key;
}

const refs = (kind: KindName, names: Iterable<string | undefined>): readonly Ref[] =>
  [...names].flatMap((name) => (name === undefined ? [] : { kind, name }));

const lostNodes = (world: World, names: Iterable<string | undefined>): readonly Ref[] =>
  refs('Node', names).filter(({ name }) => world.nodes.get(name)?.status.state !== 'ready');

const strandedVolumes = (world: World, names: readonly string[]): readonly Ref[] =>
  refs('Volume', names).filter(({ name }) => world.objects.Volume.get(name)?.status.outage !== undefined);

/** The objects whose problem would explain this one, the likeliest first. */
function suspectsOf({ ref, incident, why }: Symptom, world: World): readonly Ref[] {
  if (ref.kind === 'Peer') return lostNodes(world, [ref.name]);
  const object = objectOf(world, ref);
  switch (object?.kind) {
    case 'Alert': {
      if (ref.name === 'quorum-at-risk') return refs('Peer', world.cluster?.peers.map(({ id }) => id) ?? []);
      const kind = Object.hasOwn(repeating, ref.name) ? repeating[ref.name] : undefined;
      return kind === undefined ? [] : refs(kind, [incident?.subject]);
    }
    case 'Service':
      return suspectsOfService(object, world);
    case 'Job':
      return strandedVolumes(world, volumeNamesOf(object.spec));
    case 'Volume':
      return suspectsOfVolume(object, why, world);
    case 'Route':
      return refs('Service', [object.spec.forwardAuth?.service, object.spec.service]);
    case 'Address':
      return object.status.rival === undefined ? lostNodes(world, world.nodes.keys()) : [];
    default:
      return [];
  }
}

function suspectsOfService(service: Service, world: World): readonly Ref[] {
  const { metadata, spec, status } = service;
  const { word } = stateIn(world, service);
  const volumes = strandedVolumes(world, volumeNamesOf(spec));
  if (ownFailures.has(word)) return volumes;
  const nodes = [
    status.appNode?.name,
    ...activeBindings(service).map(({ node }) => node),
    ...world.assignmentsOfService(metadata.name).map((one) => one.spec.node),
    ...(word === 'ready' ? world.nodes.keys() : []), // It is only not spread.
  ];
  const awaited = word === 'waiting' || word === 'blocked' ? dependenciesOf(spec) : [];
  return [
    ...volumes,
    ...lostNodes(world, nodes),
    ...refs(
      'Service',
      awaited.map(({ name }) => name),
    ),
  ];
}

/** Its warnings are sentences, which name the node or the backup target that they are about. Any lost node explains a lack of holders. */
function suspectsOfVolume({ spec, status }: Volume, why: string, world: World): readonly Ref[] {
  const words = why.split(/[^\w-]+/);
  const named = why.startsWith('no other node')
    ? world.nodes.keys()
    : words.filter((word) => world.nodes.has(word));
  const target = words.find((word) => word === spec.backup?.to);
  const owner = world.nodes.get(status.node ?? '');
  const lacksDisk = owner !== undefined && placeNamesOf(owner).some((place) => placeProblem(owner, place));
  if (lacksDisk && status.outage !== undefined) return refs('Node', [status.node]);
  return [...lostNodes(world, [status.node, ...named]), ...refs('BackupTarget', [target])];
}
